// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package local

import (
	"fmt"
	"path/filepath"

	"github.com/countersign/countersign/hack/cluster/build"
)

// containerdConfig disables plugins that some machines do not support, or that a cluster does not
// need. It has the format of containerd 1.6, which Debian 12 ships. Later versions convert it.
func containerdConfig(bin build.Binaries, cni string) string {
	return fmt.Sprintf(`version = 2
root = %q
state = %q
disabled_plugins = [
  "io.containerd.snapshotter.v1.devmapper", "io.containerd.snapshotter.v1.erofs",
  "io.containerd.snapshotter.v1.blockfile", "io.containerd.snapshotter.v1.btrfs",
  "io.containerd.snapshotter.v1.zfs", "io.containerd.nri.v1.nri",
  "io.containerd.internal.v1.opt",
]

[grpc]
  address = %q

[plugins.'io.containerd.grpc.v1.cri']
  sandbox_image = %q
  disable_apparmor = true
  # runc needs CAP_SYS_RESOURCE to set a lower score than its parent has.
  restrict_oom_score_adj = true
  [plugins.'io.containerd.grpc.v1.cri'.cni]
    bin_dir = %q
    conf_dir = %q
  [plugins.'io.containerd.grpc.v1.cri'.containerd]
    snapshotter = "overlayfs"
    default_runtime_name = "runc"
    [plugins.'io.containerd.grpc.v1.cri'.containerd.runtimes.runc]
      runtime_type = "io.containerd.runc.v2"
      [plugins.'io.containerd.grpc.v1.cri'.containerd.runtimes.runc.options]
        BinaryName = %q
        SystemdCgroup = false
`, filepath.Join(runDir, "work", "containerd"), filepath.Join(runDir, "containerd"), containerdSocket,
		pauseImage, filepath.Dir(bin.Path("bridge")), cni, bin.Path("runc"))
}

// podNetwork returns the CNI configuration. All Pods of a node are on one bridge. Their default route goes to
// the node, which has none.
func (n *node) podNetwork() map[string]any {
	return map[string]any{
		"cniVersion": "1.0.0",
		"name":       "pods",
		"plugins": []any{map[string]any{
			"type":        "bridge",
			"bridge":      "cni0",
			"isGateway":   true,
			"hairpinMode": true, // lets a Pod reach itself through its Service
			"ipam": map[string]any{
				"type":    "host-local",
				"dataDir": filepath.Join(runDir, "cni"),
				"ranges":  []any{[]any{map[string]any{"subnet": n.pods}}},
				"routes":  []any{map[string]any{"dst": "0.0.0.0/0"}},
			},
		}},
	}
}

func (n *node) kubeletConfig() map[string]any {
	config := map[string]any{
		"apiVersion":               "kubelet.config.k8s.io/v1beta1",
		"kind":                     "KubeletConfiguration",
		"containerRuntimeEndpoint": "unix://" + containerdSocket,
		"authentication": map[string]any{
			"anonymous": map[string]any{"enabled": false},
			"webhook":   map[string]any{"enabled": true},
			"x509":      map[string]any{"clientCAFile": n.ca.File("ca.crt")},
		},
		"authorization":     map[string]any{"mode": "Webhook"},
		"tlsCertFile":       n.ca.File(n.own("kubelet.crt")),
		"tlsPrivateKeyFile": n.ca.File(n.own("kubelet.key")),
		"cgroupDriver":      "cgroupfs",
		"cgroupRoot":        "/" + n.cgroup,
		"failCgroupV1":      false,
		"failSwapOn":        false,
		"oomScoreAdj":       0,
		"maxPods":           250,
		"kubeAPIQPS":        200,
		"kubeAPIBurst":      400,
		// Developers' disks are often nearly full, and deleted images could not be pulled again.
		"evictionHard": map[string]string{
			"memory.available": "1Mi", "nodefs.available": "1Mi", "imagefs.available": "1Mi", "nodefs.inodesFree": "1",
		},
		"imageGCHighThresholdPercent":   100,
		"imageGCLowThresholdPercent":    99,
		"localStorageCapacityIsolation": false,
		"nodeStatusUpdateFrequency":     "5s",
		"resolvConf":                    "", // the cluster cannot reach the DNS of this machine
		"podLogsDir":                    filepath.Join(runDir, "pods"),
		"volumePluginDir":               filepath.Join(runDir, "volume-plugins"),
		"serializeImagePulls":           false,
		"shutdownGracePeriod":           "0s",
		"logging":                       map[string]any{"verbosity": 1},
	}
	if n.view.state.hasSeparateNodes() {
		config["clusterDNS"] = []string{dnsAddress}
		config["clusterDomain"] = "cluster.local"
	}
	return config
}

func (n *node) proxyConfig(kubeconfig string) map[string]any {
	nftables := map[string]any{"masqueradeAll": !bridgeFiltered()}
	if !n.view.state.hasSeparateNodes() {
		nftables["minSyncPeriod"] = "50ms" // the default of one second would hide the speed of a switch from benchmarks
	}
	return map[string]any{
		"apiVersion":         "kubeproxy.config.k8s.io/v1alpha1",
		"kind":               "KubeProxyConfiguration",
		"clientConnection":   map[string]any{"kubeconfig": kubeconfig, "qps": 50, "burst": 100},
		"hostnameOverride":   n.name,
		"clusterCIDR":        podRange.String(),
		"mode":               "nftables",
		"metricsBindAddress": "127.0.0.1:10249",
		"nftables":           nftables,
		"conntrack":          map[string]any{"maxPerCore": 0, "min": 0}, // these settings belong to the machine
	}
}
