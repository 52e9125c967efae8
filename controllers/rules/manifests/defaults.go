// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package manifests

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/speccheck"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// addSpecDefaults adds the defaults of the CRD. A test compares both.
func addSpecDefaults(spec *v1alpha1.ReleaseSpec) {
	spec.ObservationSeconds, spec.ProgressDeadlineSeconds = cmp.Or(spec.ObservationSeconds, 600), cmp.Or(spec.ProgressDeadlineSeconds, 600)
	spec.ScaleDownDelaySeconds = cmp.Or(spec.ScaleDownDelaySeconds, new(int32(3600)))
	spec.ReadinessGraceSeconds = cmp.Or(spec.ReadinessGraceSeconds, new(int32(15)))
	for _, job := range jobsOf(spec) {
		job.TTLSecondsAfterFinished = cmp.Or(job.TTLSecondsAfterFinished, 3600)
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
			c.PeriodSeconds, c.TimeoutSeconds = cmp.Or(c.PeriodSeconds, 5), cmp.Or(c.TimeoutSeconds, 1)
			c.SuccessThreshold, c.FailureThreshold = cmp.Or(c.SuccessThreshold, 1), cmp.Or(c.FailureThreshold, 3)
			if c.HTTP != nil {
				c.HTTP.Path = cmp.Or(c.HTTP.Path, "/")
			}
		}
	}
}

// removeDefaults unsets each field that has the value which the API server would give it. Unlike adding
// defaults, this also works if a feature gate decides whether the API server sets a field.
func removeDefaults(spec *objectSpec) { walk(reflect.ValueOf(spec).Elem()) }

// walk calls removeOwnDefaults for each struct in a value, the inner ones first.
func walk(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		walk(v.Elem())
	case reflect.Slice:
		for i := range v.Len() {
			walk(v.Index(i))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				walk(v.Field(i))
			}
		}
		removeOwnDefaults(v.Addr().Interface())
		removeVolumeDefaults(v.Addr().Interface())
	case reflect.Map:
		if list, is := v.Interface().(corev1.ResourceList); is {
			for name, quantity := range list {
				quantity.RoundUp(resource.Milli)
				list[name] = quantity
			}
		}
	}
}

// unset clears a field that has its default.
func unset[T comparable](field *T, byDefault T) {
	if *field == byDefault {
		*field = *new(T)
	}
}

// unsetPointer clears an optional field that has its default.
func unsetPointer[T any](field **T, byDefault T) {
	if *field != nil && reflect.DeepEqual(**field, byDefault) {
		*field = nil
	}
}

//guard:i6
func removeOwnDefaults(value any) {
	switch o := value.(type) {
	case *appsv1.DeploymentStrategy:
		unset(&o.Type, appsv1.RollingUpdateDeploymentStrategyType)
		unsetPointer(&o.RollingUpdate, appsv1.RollingUpdateDeployment{})
	case *appsv1.RollingUpdateDeployment:
		unsetPointer(&o.MaxSurge, intstr.FromString("25%"))
		unsetPointer(&o.MaxUnavailable, intstr.FromString("25%"))
	case *batchv1.CronJobSpec:
		o.Suspend = nil // it needs no approval
		unset(&o.ConcurrencyPolicy, batchv1.AllowConcurrent)
		unsetPointer(&o.SuccessfulJobsHistoryLimit, 3)
		unsetPointer(&o.FailedJobsHistoryLimit, 1)
	case *batchv1.PodFailurePolicyOnPodConditionsPattern:
		unset(&o.Status, corev1.ConditionTrue)
	case *corev1.PodSpec:
		o.ServiceAccountName, o.DeprecatedServiceAccount = cmp.Or(o.ServiceAccountName, o.DeprecatedServiceAccount), ""
		unset(&o.DNSPolicy, corev1.DNSClusterFirst)
		unset(&o.RestartPolicy, corev1.RestartPolicyAlways)
		unset(&o.SchedulerName, corev1.DefaultSchedulerName)
		unsetPointer(&o.SecurityContext, corev1.PodSecurityContext{})
		unsetPointer(&o.TerminationGracePeriodSeconds, corev1.DefaultTerminationGracePeriodSeconds)
	case *corev1.PodSecurityContext:
		o.Sysctls, o.SupplementalGroups = slices.Concat(o.Sysctls), slices.Concat(o.SupplementalGroups) // empty lists become nil
	case *corev1.Container:
		unset(&o.ImagePullPolicy, pullPolicy(o.Image))
		unset(&o.TerminationMessagePath, corev1.TerminationMessagePathDefault)
		unset(&o.TerminationMessagePolicy, corev1.TerminationMessageReadFile)
	case *corev1.ContainerPort:
		unset(&o.Protocol, corev1.ProtocolTCP)
	case *corev1.Probe:
		unset(&o.TimeoutSeconds, 1)
		unset(&o.PeriodSeconds, 10)
		unset(&o.SuccessThreshold, 1)
		unset(&o.FailureThreshold, 3)
	case *corev1.HTTPGetAction:
		unset(&o.Path, "/")
		unset(&o.Scheme, corev1.URISchemeHTTP)
		unsetPointer(&o.Protocol, corev1.HTTPProtocolHTTP1)
	case *corev1.GRPCAction:
		unsetPointer(&o.Service, "")
	case *corev1.ObjectFieldSelector:
		unset(&o.APIVersion, "v1")
	case *corev1.FileKeySelector:
		unsetPointer(&o.Optional, false)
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
		unsetPointer(&o.DefaultMode, mode)
	case *corev1.SecretVolumeSource:
		unsetPointer(&o.DefaultMode, mode)
	case *corev1.DownwardAPIVolumeSource:
		unsetPointer(&o.DefaultMode, mode)
	case *corev1.ProjectedVolumeSource:
		unsetPointer(&o.DefaultMode, mode)
	case *corev1.ServiceAccountTokenProjection:
		unsetPointer(&o.ExpirationSeconds, 3600)
	case *corev1.HostPathVolumeSource:
		unsetPointer(&o.Type, corev1.HostPathUnset)
	case *corev1.PersistentVolumeClaimSpec:
		unsetPointer(&o.VolumeMode, corev1.PersistentVolumeFilesystem)
	case *corev1.ImageVolumeSource:
		unset(&o.PullPolicy, pullPolicy(o.Reference))
	case *corev1.ISCSIVolumeSource:
		unset(&o.ISCSIInterface, "default")
	case *corev1.RBDVolumeSource:
		unset(&o.RBDPool, "rbd")
		unset(&o.RadosUser, "admin")
		unset(&o.Keyring, "/etc/ceph/keyring")
	case *corev1.AzureDiskVolumeSource:
		unsetPointer(&o.CachingMode, corev1.AzureDataDiskCachingReadWrite)
		unsetPointer(&o.Kind, corev1.AzureSharedBlobDisk)
		unsetPointer(&o.FSType, "ext4")
		unsetPointer(&o.ReadOnly, false)
	case *corev1.ScaleIOVolumeSource:
		unset(&o.StorageMode, "ThinProvisioned")
		unset(&o.FSType, "xfs")
	}
}

// pullPolicy is the default of the API server for an image.
func pullPolicy(image string) corev1.PullPolicy {
	if parsed := speccheck.ParseImage(image); parsed.Tag == "latest" || parsed.Tag == "" && !parsed.HasDigest {
		return corev1.PullAlways
	}
	return corev1.PullIfNotPresent
}
