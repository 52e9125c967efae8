// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package manifests

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/revision/imageref"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// addSpecDefaults adds the defaults of the CRD. A test compares both.
func addSpecDefaults(spec *v1alpha1.ReleaseSpec) {
	spec.ObservationSeconds = cmp.Or(spec.ObservationSeconds, 600)
	spec.ProgressDeadlineSeconds = cmp.Or(spec.ProgressDeadlineSeconds, 600)
	spec.ScaleDownDelaySeconds = cmp.Or(spec.ScaleDownDelaySeconds, new(int32(3600)))
	spec.ReadinessGraceSeconds = cmp.Or(spec.ReadinessGraceSeconds, new(int32(15)))
	for _, job := range jobsOf(spec) {
		job.TTLSecondsAfterFinished = cmp.Or(job.TTLSecondsAfterFinished, 3600)
	}
	for i := range spec.Steps {
		if step := &spec.Steps[i]; step.WorkloadRef != nil { // the API server adds the default only if the step has the field job
			step.Job.TTLSecondsAfterFinished = cmp.Or(step.Job.TTLSecondsAfterFinished, 3600)
		}
	}
	for _, job := range spec.Checks.Jobs() {
		job.TimeoutSeconds = cmp.Or(job.TimeoutSeconds, 300)
	}
	if spec.Checks == nil {
		return
	}
	for _, stage := range [][]v1alpha1.Check{spec.Checks.BeforeSwitch, spec.Checks.AfterSwitch} {
		for i := range stage {
			c := &stage[i]
			c.PeriodSeconds = cmp.Or(c.PeriodSeconds, 5)
			c.TimeoutSeconds = cmp.Or(c.TimeoutSeconds, 1)
			c.SuccessThreshold = cmp.Or(c.SuccessThreshold, 1)
			c.FailureThreshold = cmp.Or(c.FailureThreshold, 3)
			if c.HTTP != nil {
				c.HTTP.Path = cmp.Or(c.HTTP.Path, "/")
			}
		}
	}
}

// removeDefaults unsets each field that has the value which the API server would give it. Unlike adding
// defaults, this also works if a feature gate decides whether the API server sets a field.
func removeDefaults(spec *objectSpec) { removeNestedDefaults(reflect.ValueOf(spec).Elem()) }

// removeNestedDefaults removes the defaults of each struct in a value. It begins with the inner structs, so that an outer
// struct can unset a field that has become empty. It also rounds quantities as the API server does.
func removeNestedDefaults(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		removeNestedDefaults(v.Elem())
	case reflect.Slice:
		for i := range v.Len() {
			removeNestedDefaults(v.Index(i))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				removeNestedDefaults(v.Field(i))
			}
		}
		removeWorkloadDefaults(v.Addr().Interface())
		removeVolumeDefaults(v.Addr().Interface())
	case reflect.Map:
		if list, isResourceList := v.Interface().(corev1.ResourceList); isResourceList {
			for name, quantity := range list {
				quantity.RoundUp(resource.Milli)
				list[name] = quantity
			}
		}
	}
}

// unsetIfDefault clears a field that has its default.
func unsetIfDefault[T comparable](field *T, byDefault T) {
	if *field == byDefault {
		*field = *new(T)
	}
}

// unsetPointerIfDefault clears an optional field that has its default.
func unsetPointerIfDefault[T any](field **T, byDefault T) {
	if *field != nil && reflect.DeepEqual(**field, byDefault) {
		*field = nil
	}
}

//guard:i6
func removeWorkloadDefaults(value any) {
	switch o := value.(type) {
	case *appsv1.DeploymentStrategy:
		unsetIfDefault(&o.Type, appsv1.RollingUpdateDeploymentStrategyType)
		unsetPointerIfDefault(&o.RollingUpdate, appsv1.RollingUpdateDeployment{})
	case *appsv1.RollingUpdateDeployment:
		unsetPointerIfDefault(&o.MaxSurge, intstr.FromString("25%"))
		unsetPointerIfDefault(&o.MaxUnavailable, intstr.FromString("25%"))
	case *batchv1.CronJobSpec:
		o.Suspend = nil // it needs no approval
		unsetIfDefault(&o.ConcurrencyPolicy, batchv1.AllowConcurrent)
		unsetPointerIfDefault(&o.SuccessfulJobsHistoryLimit, 3)
		unsetPointerIfDefault(&o.FailedJobsHistoryLimit, 1)
	case *batchv1.PodFailurePolicyOnPodConditionsPattern:
		unsetIfDefault(&o.Status, corev1.ConditionTrue)
	case *corev1.PodSpec:
		o.ServiceAccountName = cmp.Or(o.ServiceAccountName, o.DeprecatedServiceAccount)
		o.DeprecatedServiceAccount = ""
		unsetIfDefault(&o.DNSPolicy, corev1.DNSClusterFirst)
		unsetIfDefault(&o.RestartPolicy, corev1.RestartPolicyAlways)
		unsetIfDefault(&o.SchedulerName, corev1.DefaultSchedulerName)
		unsetPointerIfDefault(&o.SecurityContext, corev1.PodSecurityContext{})
		unsetPointerIfDefault(&o.TerminationGracePeriodSeconds, corev1.DefaultTerminationGracePeriodSeconds)
	case *corev1.PodSecurityContext:
		// Concat turns an empty list into nil.
		o.Sysctls = slices.Concat(o.Sysctls)
		o.SupplementalGroups = slices.Concat(o.SupplementalGroups)
	case *corev1.Container:
		unsetIfDefault(&o.ImagePullPolicy, defaultPullPolicy(o.Image))
		unsetIfDefault(&o.TerminationMessagePath, corev1.TerminationMessagePathDefault)
		unsetIfDefault(&o.TerminationMessagePolicy, corev1.TerminationMessageReadFile)
	case *corev1.ContainerPort:
		unsetIfDefault(&o.Protocol, corev1.ProtocolTCP)
	case *corev1.Probe:
		unsetIfDefault(&o.TimeoutSeconds, 1)
		unsetIfDefault(&o.PeriodSeconds, 10)
		unsetIfDefault(&o.SuccessThreshold, 1)
		unsetIfDefault(&o.FailureThreshold, 3)
	case *corev1.HTTPGetAction:
		unsetIfDefault(&o.Path, "/")
		unsetIfDefault(&o.Scheme, corev1.URISchemeHTTP)
		unsetPointerIfDefault(&o.Protocol, corev1.HTTPProtocolHTTP1)
	case *corev1.GRPCAction:
		unsetPointerIfDefault(&o.Service, "")
	case *corev1.ObjectFieldSelector:
		unsetIfDefault(&o.APIVersion, "v1")
	case *corev1.FileKeySelector:
		unsetPointerIfDefault(&o.Optional, false)
	}
}

//guard:i6
func removeVolumeDefaults(value any) {
	const mode = 0o644
	switch o := value.(type) {
	case *corev1.VolumeSource:
		if *o == (corev1.VolumeSource{}) {
			o.EmptyDir = &corev1.EmptyDirVolumeSource{}
		}
	case *corev1.ConfigMapVolumeSource:
		unsetPointerIfDefault(&o.DefaultMode, mode)
	case *corev1.SecretVolumeSource:
		unsetPointerIfDefault(&o.DefaultMode, mode)
	case *corev1.DownwardAPIVolumeSource:
		unsetPointerIfDefault(&o.DefaultMode, mode)
	case *corev1.ProjectedVolumeSource:
		unsetPointerIfDefault(&o.DefaultMode, mode)
	case *corev1.ServiceAccountTokenProjection:
		unsetPointerIfDefault(&o.ExpirationSeconds, 3600)
	case *corev1.HostPathVolumeSource:
		unsetPointerIfDefault(&o.Type, corev1.HostPathUnset)
	case *corev1.PersistentVolumeClaimSpec:
		unsetPointerIfDefault(&o.VolumeMode, corev1.PersistentVolumeFilesystem)
	case *corev1.ImageVolumeSource:
		unsetIfDefault(&o.PullPolicy, defaultPullPolicy(o.Reference))
	case *corev1.ISCSIVolumeSource:
		unsetIfDefault(&o.ISCSIInterface, "default")
	case *corev1.RBDVolumeSource:
		unsetIfDefault(&o.RBDPool, "rbd")
		unsetIfDefault(&o.RadosUser, "admin")
		unsetIfDefault(&o.Keyring, "/etc/ceph/keyring")
	case *corev1.AzureDiskVolumeSource:
		unsetPointerIfDefault(&o.CachingMode, corev1.AzureDataDiskCachingReadWrite)
		unsetPointerIfDefault(&o.Kind, corev1.AzureSharedBlobDisk)
		unsetPointerIfDefault(&o.FSType, "ext4")
		unsetPointerIfDefault(&o.ReadOnly, false)
	case *corev1.ScaleIOVolumeSource:
		unsetIfDefault(&o.StorageMode, "ThinProvisioned")
		unsetIfDefault(&o.FSType, "xfs")
	}
}

// defaultPullPolicy is the default of the API server for an image.
func defaultPullPolicy(image string) corev1.PullPolicy {
	parsed := imageref.Parse(image)
	hasNoVersion := parsed.Tag == "" && !parsed.HasDigest
	if parsed.Tag == "latest" || hasNoVersion {
		return corev1.PullAlways
	}
	return corev1.PullIfNotPresent
}
