// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"net/url"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// serviceResolver finds the cluster IP of a Service from its DNS name, without DNS. The query of a Release can
// go only to a Service. Otherwise, a user could use a check to reach other addresses from the operator, such
// as the metadata server of its node.
type serviceResolver struct {
	reader client.Reader
	cache  readCache[types.NamespacedName, netip.Addr]
}

// serviceOf returns the Service that a URL names, if it names one.
func serviceOf(u *url.URL) (key types.NamespacedName, isService bool) {
	name, rest, _ := strings.Cut(u.Hostname(), ".")
	namespace, rest, _ := strings.Cut(rest, ".")
	domain, _, _ := strings.Cut(rest, ".")
	isService = name != "" && namespace != "" && domain == "svc"
	return types.NamespacedName{Namespace: namespace, Name: name}, isService
}

// resolve returns the cluster IP and the port of the Service in a URL.
func (s *serviceResolver) resolve(ctx context.Context, u *url.URL) (address string, err error) {
	key, isService := serviceOf(u)
	if !isService {
		return "", unclearErrorf("address does not name a Service; use http://<service>.<namespace>.svc:<port>")
	}
	ip, err := s.cache.get(ctx, key, func(ctx context.Context) (netip.Addr, error) { return s.readClusterIP(ctx, key) })
	if err != nil {
		return "", err
	}
	port := cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme])
	return net.JoinHostPort(ip.String(), port), nil
}

func (s *serviceResolver) readClusterIP(ctx context.Context, key types.NamespacedName) (netip.Addr, error) {
	var svc corev1.Service
	err := s.reader.Get(ctx, key, &svc)
	ip, _ := netip.ParseAddr(svc.Spec.ClusterIP)
	switch {
	case apierrors.IsNotFound(err):
		return ip, unclearErrorf("Service %s does not exist, but the check sends its requests there", key)
	case err != nil:
		return ip, unclearErrorf("the operator cannot read Service %s, which address uses", key)
	case svc.Spec.Type == corev1.ServiceTypeExternalName || !ip.IsValid():
		return ip, unclearErrorf("Service %s has no cluster IP; use a Service with one in address", key)
	}
	return ip, nil
}
