// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"os"
	"strings"
)

// readClusterDomain returns the DNS domain of the cluster, which no API publishes. It is empty outside a cluster.
func readClusterDomain() string {
	config, _ := os.ReadFile("/etc/resolv.conf")
	return clusterDomainIn(string(config))
}

// clusterDomainIn reads the search list that the kubelet gives each Pod, such as "search shop.svc.cluster.local svc.cluster.local":
// https://kubernetes.io/docs/concepts/services-networking/dns-pod-service/#namespaces-of-services
func clusterDomainIn(resolvConf string) string {
	for line := range strings.Lines(resolvConf) {
		if !strings.HasPrefix(line, "search") {
			continue
		}
		for searched := range strings.FieldsSeq(line) {
			if domain, isOfServices := strings.CutPrefix(searched, "svc."); isOfServices && !strings.HasPrefix(domain, "svc.") {
				return strings.TrimSuffix(domain, ".")
			}
		}
	}
	return ""
}
