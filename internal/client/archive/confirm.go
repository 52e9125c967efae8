// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package archive

import (
	"context"
	"encoding/json"
	"fmt"
	"os"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/record"
)

// Confirm tells the operator that it may delete the records of an archive. v is the Verification of dir after ExportCluster, and system is
// the operator's namespace.
func Confirm(ctx context.Context, c client.Client, system, dir string, v *Verification) error {
	if err := v.Err(); err != nil {
		return err
	}
	var oldest v1alpha2.AuditRecordList
	if err := c.List(ctx, &oldest, client.Limit(1)); err != nil {
		return fmt.Errorf("list the AuditRecords: %w", err)
	}
	if len(oldest.Items) > 0 && oldest.Items[0].Name < v1alpha2.AuditRecordName(v.First) {
		return fmt.Errorf("the archive begins at record %d, but the cluster has older records\n"+
			"Restore the missing files, or export into a new directory", v.First)
	}
	syncDirectory(dir)

	export := record.Export{First: v.First, Last: v.Last, Head: v.Head}
	patch, _ := json.Marshal(map[string]any{"data": export.Data()}) // it has only strings
	confirmation := &corev1.ConfigMap{}
	confirmation.Namespace = system
	confirmation.Name = record.ExportConfigMap
	err := c.Patch(ctx, confirmation, client.RawPatch(types.MergePatchType, patch))
	switch {
	case apierrors.IsForbidden(err):
		return fmt.Errorf("%w\nThe ClusterRole countersign-audit-archivist allows this", err)
	case apierrors.IsNotFound(err):
		return fmt.Errorf("namespace %s has no ConfigMap %s\nName the operator's namespace with --system-namespace, or upgrade Countersign",
			system, record.ExportConfigMap)
	}
	return err
}

// syncDirectory makes the names of new segments survive a power failure. Windows and some network file systems cannot do that.
func syncDirectory(dir string) {
	if file, err := os.Open(dir); err == nil {
		_ = file.Sync()
		_ = file.Close()
	}
}
