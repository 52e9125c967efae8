// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha2

// Labels and annotations for the restore of a backup.
const (
	// OriginAnnotation, on the Pod template of a Deployment, is a hash of the UID of the Release that the operator
	// made it for. A backup has it even without the status. It is not part of the revision.
	OriginAnnotation = "countersign.dev/origin"
	// RestoreAnnotation confirms that the objects of a Release come from a backup. The value is status.restore.digest.
	RestoreAnnotation = "countersign.dev/restore"
	// RestoreReceiptAnnotation is the signature of RestoreAnnotation.
	RestoreReceiptAnnotation = "receipts.countersign.dev/restore"

	// RestoredLabel is on each object that Velero restores. ExcludeFromBackupLabel makes Velero skip an object.
	// See https://velero.io/docs/main/restore-reference/
	RestoredLabel          = "velero.io/restore-name"
	ExcludeFromBackupLabel = "velero.io/exclude-from-backup"
)

// HasOwnStatus reports whether the operator has written a complete status for this Release. A status from a backup has another UID.
func (r *Release) HasOwnStatus() bool { return r.Status.UID == string(r.UID) && r.Status.Phase != "" }

// RestoreStatus is a revision from a backup that waits for a confirmation.
type RestoreStatus struct {
	// digest identifies the workloads, their ConfigMap and Secret snapshots, and the ports of the Services. A
	// cluster administrator names it in the annotation countersign.dev/restore.
	Digest string `json:"digest"`
	// color is the color that the Services select.
	Color Color `json:"color"`
	// image is the image of the first container.
	// +optional
	Image string `json:"image,omitempty"`
}
