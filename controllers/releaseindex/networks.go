// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package releaseindex

import (
	"cmp"
	"context"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
)

// podNetworks returns the IP ranges of all Pods, which are in the specs of the Nodes.
func podNetworks(ctx context.Context, c client.Reader) ([]string, error) {
	var nodes corev1.NodeList
	if err := c.List(ctx, &nodes, client.UnsafeDisableDeepCopy); err != nil {
		return nil, err
	}
	var ranges []netip.Prefix
	for i := range nodes.Items {
		for _, cidr := range nodes.Items[i].Spec.PodCIDRs {
			if p, err := netip.ParsePrefix(cidr); err == nil {
				ranges = append(ranges, p.Masked())
			}
		}
	}
	var networks []string
	for _, p := range mergeRanges(ranges) {
		networks = append(networks, p.String())
	}
	return networks, nil
}

// serviceNetworks returns the IP ranges of all Services. Kubernetes before 1.33 does not publish them.
func serviceNetworks(ctx context.Context, c client.Reader) (networks []string, err error) {
	var list networkingv1.ServiceCIDRList
	if err := c.List(ctx, &list); err != nil && !meta.IsNoMatchError(err) {
		return nil, err
	}
	for i := range list.Items {
		networks = append(networks, list.Items[i].Spec.CIDRs...)
	}
	slices.Sort(networks)
	return networks, nil
}

// mergeRanges merges adjacent ranges. Most clusters assign ranges without gaps, so few remain. This
// keeps the admission policies fast.
//
// For example, 10.244.0.0/24 and 10.244.1.0/24 become 10.244.0.0/23. The range 10.244.3.0/24 stays separate
// until a Node has 10.244.2.0/24. Then all four become 10.244.0.0/22.
func mergeRanges(ranges []netip.Prefix) (merged []netip.Prefix) {
	slices.SortFunc(ranges, func(a, b netip.Prefix) int {
		return cmp.Or(a.Addr().Compare(b.Addr()), cmp.Compare(a.Bits(), b.Bits()))
	})
	for _, p := range ranges {
		if len(merged) > 0 && merged[len(merged)-1].Overlaps(p) {
			continue // this range is a part of the previous one
		}
		merged = append(merged, p)

		// While the last two ranges are the halves of a larger range, replace them with that range.
		for len(merged) > 1 {
			lower := merged[len(merged)-2]
			upper := merged[len(merged)-1]
			if lower.Bits() != upper.Bits() {
				break
			}
			whole := netip.PrefixFrom(lower.Addr(), lower.Bits()-1).Masked()
			if !whole.Overlaps(upper) {
				break
			}
			merged = append(merged[:len(merged)-2], whole)
		}
	}
	return merged
}

// podRangesChanged reports whether a Node has other Pod ranges than before. Most updates change only the
// status.
func podRangesChanged(e event.UpdateEvent) bool {
	return !slices.Equal(e.ObjectOld.(*corev1.Node).Spec.PodCIDRs, e.ObjectNew.(*corev1.Node).Spec.PodCIDRs)
}
