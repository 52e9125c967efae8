// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha2

// TrustedAutomation is a service account or other user that may perform specific actions without approval.
type TrustedAutomation struct {
	// user is the exact Kubernetes username, for example
	// system:serviceaccount:cert-manager:cert-manager. Anyone who can run Pods with this
	// ServiceAccount is trusted as well.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:XValidation:rule="!self.contains('*')",message="write one exact user, for example system:serviceaccount:cert-manager:cert-manager"
	User string `json:"user"`
	// may lists the permitted actions. RotateSecrets changes the values of Secrets that were
	// approved as rotating. RestartPods replaces Pods, and changes nothing in them. ResizePods
	// changes the CPU and memory of running Pods. RestoreBackups restores a Release from a backup.
	// +required
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=4
	May []AutomationAction `json:"may"`
}

// AutomationAction is an action that trusted automation may perform.
// +kubebuilder:validation:Enum=RotateSecrets;RestartPods;ResizePods;RestoreBackups
type AutomationAction string

// Values of AutomationAction.
const (
	RotateSecrets  AutomationAction = "RotateSecrets"
	RestartPods    AutomationAction = "RestartPods"
	ResizePods     AutomationAction = "ResizePods"
	RestoreBackups AutomationAction = "RestoreBackups"
)

// Annotations with which the operator tracks changes by trusted automation.
const (
	// RotationAnnotation, on the snapshot of a Secret that rotates, proves that its data is the
	// approved data with the rotations since.
	RotationAnnotation = "countersign.dev/rotation"
	// RestartRequestAnnotation, on a Deployment, is the last request to restart its Pods. The
	// webhook writes it in place of the change that a controller made to the template.
	RestartRequestAnnotation = "countersign.dev/restart-request"
)
