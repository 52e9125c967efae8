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

// services finds the cluster IP of a Service from its DNS name, without DNS. The query of a Release can
// go only to a Service. Otherwise, somebody could use a check to reach other addresses from the
// operator, such as the metadata server of its node.
type services struct {
	reader client.Reader
	recent recent[types.NamespacedName, netip.Addr]
}

// serviceOf returns the Service that a URL names, if it names one.
func serviceOf(at *url.URL) (key types.NamespacedName, is bool) {
	name, rest, _ := strings.Cut(at.Hostname(), ".")
	namespace, rest, _ := strings.Cut(rest, ".")
	domain, _, _ := strings.Cut(rest, ".")
	return types.NamespacedName{Namespace: namespace, Name: name}, name != "" && namespace != "" && domain == "svc"
}

// dialer returns a function that connects to the Service in a URL.
func (s *services) dialer(ctx context.Context, at *url.URL) (dialer, error) {
	key, is := serviceOf(at)
	if !is {
		return nil, unclearf("address does not name a Service; use http://<service>.<namespace>.svc:<port>")
	}
	ip, err := s.recent.get(ctx, key, func(ctx context.Context) (netip.Addr, error) { return s.find(ctx, key) })
	if err != nil {
		return nil, err
	}
	port := cmp.Or(at.Port(), map[string]string{"http": "80", "https": "443"}[at.Scheme])
	to := net.JoinHostPort(ip.String(), port)
	return func(ctx context.Context, network, _ string) (net.Conn, error) {
		return connect(ctx, network, to)
	}, nil
}

//guard:i8
func (s *services) find(ctx context.Context, key types.NamespacedName) (netip.Addr, error) {
	var svc corev1.Service
	err := s.reader.Get(ctx, key, &svc)
	ip, _ := netip.ParseAddr(svc.Spec.ClusterIP)
	switch {
	case apierrors.IsNotFound(err):
		return ip, unclearf("Service %s does not exist, but address uses it", key)
	case err != nil:
		return ip, unclearf("the operator cannot read Service %s, which address uses", key)
	case svc.Spec.Type == corev1.ServiceTypeExternalName || !ip.IsValid():
		return ip, unclearf("Service %s has no cluster IP; use a Service with one in address", key)
	}
	return ip, nil
}
