// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package fault

// Warning is a risk that stops nothing. People see it in status.warnings, and once as an event.
type Warning interface{ isWarning() }

// Warnings about what both colors share.
type (
	// BudgetCountsBoth is a PodDisruptionBudget for which idle Pods can stand in for active ones.
	BudgetCountsBoth struct{ Name string }
	// AutoscalerCountsBoth is a HorizontalPodAutoscaler that measures the Pods of both colors.
	AutoscalerCountsBoth struct{ Name string }
	// AutoscalerIgnored is a HorizontalPodAutoscaler whose target does not size the Release.
	AutoscalerIgnored struct{ Name string }
	// IdleScaledDown is an idle color that makes room for the active one.
	IdleScaledDown struct{ Active, Idle string }
	// VolumeInUse is a PersistentVolumeClaim that a waiting candidate shares with the serving Deployment.
	VolumeInUse struct{ Claim, Deployment string }
	// HostPortInUse is a port of the nodes that a waiting candidate shares with the serving Deployment.
	HostPortInUse struct {
		Port       int32
		Deployment string
	}
	// RunsTwice is a Deployment in spec.workloadRef whose strategy allows only one version at a time.
	RunsTwice struct{ Deployment string }
	// NodesInUse is a serving Deployment whose required anti-affinity keeps a waiting candidate away.
	NodesInUse struct{ Deployment string }
)

func (BudgetCountsBoth) isWarning()     {}
func (AutoscalerCountsBoth) isWarning() {}
func (AutoscalerIgnored) isWarning()    {}
func (IdleScaledDown) isWarning()       {}
func (VolumeInUse) isWarning()          {}
func (HostPortInUse) isWarning()        {}
func (NodesInUse) isWarning()           {}
func (RunsTwice) isWarning()            {}

// Warnings about Secrets.
type (
	// SecretOutdated is a Secret with other values than the active revision uses. Keys is empty if they are unknown.
	SecretOutdated struct {
		Name string
		Keys []string
	}
	// RotationNeedsApproval is a Secret whose next rotation will wait for approvals. Trusted is true if a policy names a program.
	RotationNeedsApproval struct {
		Name    string
		Trusted bool
	}
)

func (SecretOutdated) isWarning()        {}
func (RotationNeedsApproval) isWarning() {}

// Warnings about Services.
type (
	// ServiceSelectsBoth is a Service that selects the Pods of both colors, because the Release does not switch it.
	ServiceSelectsBoth struct{ Name string }
)

func (ServiceSelectsBoth) isWarning() {}

// Warnings about workers, CronJobs and steps.
type (
	// RunsMissed is a CronJob in a workloadRef that used to run, and that no promoted revision has yet.
	RunsMissed struct{ CronJob string }
	// TagMoves is an image of a part or step whose tag the operator cannot pin.
	TagMoves struct{ Image string }
)

func (RunsMissed) isWarning() {}
func (TagMoves) isWarning()   {}
