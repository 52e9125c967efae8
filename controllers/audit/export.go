// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/countersign/countersign/internal/approval/record"
)

// exportedThrough returns the last record of the confirmed export. It returns 0 unless that export has the cluster's oldest record, and
// ends with a record that the cluster has too. After a restore of etcd, the same numbers can belong to other records.
func (k *Keeper) exportedThrough(ctx context.Context, oldest int64) (int64, error) {
	var confirmation corev1.ConfigMap
	if err := k.Chain.Client.Get(ctx, k.Exports, &confirmation); client.IgnoreNotFound(err) != nil {
		return 0, fmt.Errorf("read the confirmation of an export: %w", err)
	}
	export := record.ParseExport(confirmation.Data)
	if export.Last < oldest || export == k.ignoredExport {
		return 0, nil
	}
	_, line, err := k.Chain.readRecord(ctx, export.Last)
	if client.IgnoreNotFound(err) != nil {
		return 0, err
	}
	if apierrors.IsNotFound(err) || export.First > oldest || record.Hash(line) != export.Head {
		k.ignoredExport = export
		log.FromContext(ctx).WithName("audit").Info("Ignoring a confirmed export that lacks records of this cluster",
			"first", export.First, "last", export.Last, "head", export.Head, "oldestInCluster", oldest)
		return 0, nil
	}
	return export.Last, nil
}
