// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package charts

import (
	"cmp"
	_ "embed" // for go:embed
	"fmt"
	"net"
	"strings"
	"sync"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/cmd/kubectl-countersign/scaffold"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/framework/simulated"
)

// outsideDigest is what testdata/cluster.yaml adds to the images that need an exception of the policy.
var outsideDigest = "@sha256:" + strings.Repeat("0", 64)

//go:embed testdata/cluster.yaml
var clusterManifests string

// chartCluster is the cluster that all charts share.
type chartCluster struct {
	*simulated.Cluster
	// histories has a *history for each namespace that is in use.
	histories sync.Map
}

var sharedCluster = framework.Share(func(t framework.T) *chartCluster {
	if !framework.IsIsolated() {
		t.Fatalf("the simulated Pods need their own network namespace; see TestMain")
	}
	c := &chartCluster{Cluster: simulated.Start(t, local.Options{MutatingAdmissionPolicies: true})}
	const group = "admissionregistration.k8s.io/"
	c.KubectlApply(t, framework.Admin, strings.ReplaceAll(clusterManifests, group+"v1", group+c.Plane.MutatingAdmissionPolicyVersion()))
	c.GrantEverywhere(t, "chart-writer", "developers", "product")
	c.GrantEverywhere(t, "countersign-release-approver", "developers", "qa", "security")
	c.GrantEverywhere(t, "edit", "product")
	c.GrantEverywhere(t, "countersign-release-owner", "product")
	framework.Eventually(t, "HTTPRoutes are served", func() error { return c.ListCached(metav1.NamespaceDefault, newHTTPRouteList()) })

	for _, kind := range []client.Object{&corev1.Pod{}, &batchv1.Job{}, &v1alpha2.Release{}} {
		c.handleEvents(t, kind, toolscache.ResourceEventHandlerFuncs{
			AddFunc:    c.record,
			UpdateFunc: func(_, object any) { c.record(object) },
		})
	}
	admin := c.Client(t, framework.Admin)
	c.handleEvents(t, &corev1.PersistentVolumeClaim{}, toolscache.ResourceEventHandlerFuncs{AddFunc: func(claim any) {
		if err := provideVolume(admin, claim.(*corev1.PersistentVolumeClaim)); err != nil {
			t.Logf("create a volume: %v", err)
		}
	}})
	return c
})

func (c *chartCluster) handleEvents(t framework.T, kind client.Object, handler toolscache.ResourceEventHandler) {
	informer, err := c.Cache.GetInformer(framework.Context(), kind)
	framework.Must(t, err)
	_, err = informer.AddEventHandler(handler)
	framework.Must(t, err)
}

func (c *chartCluster) record(object any) {
	if h, ok := c.histories.Load(object.(client.Object).GetNamespace()); ok {
		h.(*history).record(object.(client.Object))
	}
}

// provideVolume does the work of a storage driver. Without a volume, the scheduler would not place the Pod.
func provideVolume(admin client.Client, claim *corev1.PersistentVolumeClaim) error {
	return admin.Create(framework.Context(), &corev1.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{Name: string(claim.UID)},
		Spec: corev1.PersistentVolumeSpec{
			ClaimRef:               &corev1.ObjectReference{Namespace: claim.Namespace, Name: claim.Name, UID: claim.UID},
			Capacity:               claim.Spec.Resources.Requests.DeepCopy(),
			AccessModes:            claim.DeepCopy().Spec.AccessModes,
			StorageClassName:       ptr.Deref(claim.Spec.StorageClassName, ""),
			PersistentVolumeSource: corev1.PersistentVolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: "/simulated"}},
		},
	})
}

// listenOnPorts lets all simulated Pods accept connections on the ports of some manifests, as the real containers would.
func listenOnPorts(manifests scaffold.Manifests) {
	for _, service := range scaffold.All[*corev1.Service](manifests) {
		for _, port := range service.Spec.Ports {
			go acceptConnections(cmp.Or(port.TargetPort.IntVal, port.Port))
		}
	}
	for _, object := range manifests {
		if template := templateOf(object); template != nil {
			for port := range declaredPorts(&template.Spec) {
				go acceptConnections(port)
			}
		}
	}
}

// acceptConnections runs until the process ends. Its network has only the loopback device.
func acceptConnections(port int32) {
	listener, err := net.Listen("tcp", fmt.Sprint(":", port))
	if err != nil {
		return // an earlier call listens
	}
	for {
		connection, err := listener.Accept()
		if err != nil {
			return
		}
		_ = connection.Close() // the operator only connects
	}
}
