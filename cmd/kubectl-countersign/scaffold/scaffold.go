// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package scaffold generates the Release for the manifests of an application. It needs no cluster:
//
//	manifests, err := scaffold.Read(file)
//	text, err := scaffold.Write(manifests, scaffold.Options{})
//
// The Release lists everything that can wait for an approval. Comments name the rest, and the choices that only the team can make.
// The text ends within the spec, so that people can append more fields.
package scaffold

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/workload/hazard"
	"github.com/countersign/countersign/internal/workload/hook"
	"github.com/countersign/countersign/internal/workload/servicespec"
	"github.com/countersign/countersign/internal/workload/statefulset"
)

// Options are the choices of the user.
type Options struct {
	// Name is the name of the Release. It defaults to that of the Release in the manifests, or of the chart, or of the entry point.
	Name string
	// Namespace is that of the manifests that name none. It also chooses among workloads in several namespaces.
	Namespace string
	// IsForChart is true if Helm will install the Release in Namespace, so that the Release does not have to name it.
	IsForChart bool
	// Routes are the paths that checks request. They default to paths of the Ingresses and HTTPRoutes.
	Routes []string
	// Required is what the namespace's ApprovalPolicies require. It defaults to nothing.
	Required approval.RequiredChecks
}

// application has the objects that a Release can list, and collects the text of that Release.
type application struct {
	manifests    Manifests
	deployments  []*appsv1.Deployment
	statefulSets []*appsv1.StatefulSet
	cronJobs     []*batchv1.CronJob
	services     []*corev1.Service
	// ranking has the Deployments too, with the entry point first. It decides the name of the Release and the workloads of checks.
	ranking []*appsv1.Deployment
	// proposals has the rule that chose each Deployment's strategy, by name.
	proposals map[string]rule
	// calls has the calls of each Deployment, as far as the manifests show them.
	calls map[*appsv1.Deployment][]call
	// callers has the Deployments that call each Deployment.
	callers map[*appsv1.Deployment][]*appsv1.Deployment
	// selected has the workloads that each Service selects, with the strategies so far. See selectWorkloads.
	selected     map[*corev1.Service][]*v1alpha2.Workload
	ingressRules []ingressRule
	// serving names the workloads behind the listed Services. Only they can have checks.
	serving map[string]bool
	draft
}

// Write returns the Release as YAML with comments.
func Write(manifests Manifests, options Options) (string, error) {
	namespace, err := ChooseNamespace(manifests, options)
	if err != nil {
		return "", err
	}
	place := newPlacement(manifests, options)
	own, others := place.split(manifests, namespace)
	a := newApplication(own)
	var workloads []Object
	for _, deployment := range a.ranking {
		workloads = append(workloads, deployment)
	}
	for _, set := range a.statefulSets {
		workloads = append(workloads, set)
	}
	for _, cronJob := range a.cronJobs {
		workloads = append(workloads, cronJob)
	}
	var names []string
	for _, workload := range workloads {
		names = append(names, workload.GetName())
	}
	if len(names) == 0 {
		return "", errors.New("the manifests have no Deployment, StatefulSet or CronJob that a Release can list" + a.describeUnlistable())
	}
	a.baseName = cmp.Or(commonPrefix(names), names[0])

	a.addWorkloads()
	a.nameVolatileDataStores()
	a.explainReplacement()
	a.addServices()
	a.suggestRevisionServices()
	a.addPrePromotionJobs()
	routes, err := a.chooseRoutes(options.Routes)
	if err != nil {
		return "", err
	}
	a.addChecks(options.Required, routes)
	a.nameUnmanagedWorkloads()
	defaultName := toLabel(cmp.Or(chartOf(workloads[0]), names[0]), v1alpha2.MaxName)
	name := cmp.Or(options.Name, own.releaseName(), defaultName)
	return a.printRelease(name, place.describeNamespace(own, namespace), a.describeSkipped(others)), nil
}

// newApplication proposes the strategies, and sorts the Deployments.
func newApplication(manifests Manifests) *application {
	listable := slices.DeleteFunc(slices.Clone(manifests), func(object Object) bool { return isHook(object) || hasLongName(object) })
	slices.SortStableFunc(listable, func(a, b Object) int { return cmp.Compare(a.GetName(), b.GetName()) })
	a := &application{
		manifests:    manifests,
		deployments:  All[*appsv1.Deployment](listable),
		cronJobs:     All[*batchv1.CronJob](listable),
		proposals:    map[string]rule{},
		calls:        map[*appsv1.Deployment][]call{},
		callers:      map[*appsv1.Deployment][]*appsv1.Deployment{},
		ingressRules: readIngressRules(listable),
		serving:      map[string]bool{},
		mentioned:    map[objectID]bool{},
	}
	a.statefulSets = slices.DeleteFunc(All[*appsv1.StatefulSet](listable), func(set *appsv1.StatefulSet) bool {
		return a.whyUnlistable(set) != ""
	})
	for _, service := range All[*corev1.Service](listable) {
		a.services = append(a.services, withTargetPorts(service))
	}
	a.selectWorkloads()
	for _, deployment := range a.deployments {
		a.calls[deployment] = a.findCalls(deployment)
		for _, c := range a.calls[deployment] {
			a.callers[c.backend] = append(a.callers[c.backend], deployment)
		}
	}
	for _, deployment := range a.deployments {
		a.proposals[deployment.Name] = proposeStrategy(a.profileOf(deployment))
	}
	a.ranking = a.rankDeployments()
	a.deployments = a.putCallersFirst()
	a.selectWorkloads()
	return a
}

// chartLabel matches the label that helm create writes: the chart's name and its version, as in shop-1.2.0. Some charts omit the version.
var chartLabel = regexp.MustCompile(`^([a-z0-9][-.a-z0-9]*?)(-v?\d+\.\d|$)`)

// chartOf returns the name of an object's Helm chart, or an empty string. Charts from the time of Helm 2 use the label chart.
func chartOf(object Object) string {
	labels := object.GetLabels()
	match := chartLabel.FindStringSubmatch(cmp.Or(labels["helm.sh/chart"], labels["chart"]))
	if match == nil {
		return ""
	}
	return match[1]
}

func isHook(object Object) bool { return hook.TimeOf(object) != hook.NoHook }

func hasLongName(object Object) bool { return len(object.GetName()) > v1alpha2.MaxName }

func (a *application) isBlueGreen(deployment *appsv1.Deployment) bool {
	return a.proposals[deployment.Name].strategy == v1alpha2.BlueGreen
}

func (a *application) listBlueGreen() []*appsv1.Deployment {
	return slices.DeleteFunc(slices.Clone(a.ranking), func(deployment *appsv1.Deployment) bool { return !a.isBlueGreen(deployment) })
}

// withTargetPorts applies the API server's default, which rendered manifests lack.
func withTargetPorts(service *corev1.Service) *corev1.Service {
	service = service.DeepCopy()
	for i, port := range service.Spec.Ports {
		if port.TargetPort.IntVal == 0 && port.TargetPort.StrVal == "" {
			service.Spec.Ports[i].TargetPort = intstr.FromInt32(port.Port)
		}
	}
	return service
}

// commonPrefix returns the first words that all names share: shop for shop-api and shop-web.
func commonPrefix(names []string) string {
	words := strings.Split(names[0], "-")
	for _, name := range names {
		for len(words) > 0 && !strings.HasPrefix(name+"-", strings.Join(words, "-")+"-") {
			words = words[:len(words)-1]
		}
	}
	return strings.Join(words, "-")
}

func (a *application) profileOf(deployment *appsv1.Deployment) profile {
	p := profile{Deployment: deployment}
	p.surroundings = hazard.Workload{Name: deployment.Name, Template: &deployment.Spec.Template, AccessModes: a.accessModes()}
	for _, service := range a.services {
		backends := a.backendsOf(service)
		if !slices.ContainsFunc(backends, isNamed(deployment.Name)) {
			continue
		}
		p.surroundings.Services = append(p.surroundings.Services, hazard.ServiceOf(service))
		if len(backends) > 1 {
			p.sharesService = true
		} else {
			p.ports = append(p.ports, servedPorts(service, deployment.Spec.Template.Spec)...)
		}
	}
	for i, port := range p.ports {
		p.ports[i].calledAs = a.addressesOf(port)
	}
	// A Release that relies on the default has not said that blue/green is safe.
	existing := a.existingWorkload(v1alpha2.Deployment, deployment.Name)
	if !existing.HasDefaultStrategy || hazard.OfBlueGreen(p.surroundings) == "" {
		p.existing = existing.Strategy
	}
	return p
}

// existingWorkload returns the entry of a workload in the Release that the manifests already have, or the zero value.
func (a *application) existingWorkload(kind v1alpha2.ConfigKind, name string) v1alpha2.WorkloadSpec {
	for _, release := range All[*v1alpha2.Release](a.manifests) {
		for _, workload := range release.References() {
			if workload.Kind == kind && workload.Source == name {
				return workload
			}
		}
	}
	return v1alpha2.WorkloadSpec{}
}

func (a *application) accessModes() map[string][]corev1.PersistentVolumeAccessMode {
	modes := map[string][]corev1.PersistentVolumeAccessMode{}
	for _, claim := range All[*corev1.PersistentVolumeClaim](a.manifests) {
		modes[claim.Name] = claim.Spec.AccessModes
	}
	return modes
}

// workloadOf returns a Deployment as the operator will see it.
func (a *application) workloadOf(deployment *appsv1.Deployment) *v1alpha2.Workload {
	strategy := cmp.Or(a.proposals[deployment.Name].strategy, v1alpha2.InPlace)
	return &v1alpha2.Workload{Kind: v1alpha2.Deployment, Name: deployment.Name, Strategy: strategy, Template: deployment.Spec.Template}
}

// selectWorkloads finds the Deployments and StatefulSets that each Service selects. The operator routes a listed Service to the first
// one, which depends on their strategies and their order.
func (a *application) selectWorkloads() {
	var workloads []v1alpha2.Workload
	for _, deployment := range a.deployments {
		workloads = append(workloads, *a.workloadOf(deployment))
	}
	for _, set := range a.statefulSets {
		workloads = append(workloads, *workloadOfStatefulSet(set))
	}
	a.selected = map[*corev1.Service][]*v1alpha2.Workload{}
	for _, service := range a.services {
		if service.Spec.Type != corev1.ServiceTypeExternalName {
			a.selected[service] = servicespec.Selected(service.Spec.Selector, service.Spec.Ports, workloads)
		}
	}
}

// backendsOf returns the workloads that serve a Service's requests without Countersign. Charts often give a queue consumer the
// labels of their web Pods, but not their port.
func (a *application) backendsOf(service *corev1.Service) []*v1alpha2.Workload {
	selected := a.selected[service]
	withPort := slices.DeleteFunc(slices.Clone(selected), func(workload *v1alpha2.Workload) bool {
		return !servicespec.DeclaresTargetPort(workload.Template.Spec, service.Spec.Ports)
	})
	if len(withPort) > 0 {
		return withPort
	}
	return selected
}

// isNamed returns a test for a workload. No Deployment of a Release shares its name with a StatefulSet.
func isNamed(name string) func(*v1alpha2.Workload) bool {
	return func(workload *v1alpha2.Workload) bool { return workload.Name == name }
}

func describeWorkload(workload *v1alpha2.Workload) string {
	return string(workload.Kind) + " " + workload.Name
}

func (a *application) addWorkloads() {
	var entries []entry
	for _, deployment := range a.deployments {
		proposal := a.proposals[deployment.Name]
		fields := "name: " + quoteName(deployment.Name) + ", strategy: " + string(proposal.strategy)
		comment := proposal.reason
		switch risk := hazard.AtStart(&deployment.Spec.Template.Spec); {
		case risk == "" || !a.isBlueGreen(deployment):
		case a.existingWorkload(v1alpha2.Deployment, deployment.Name).StartBeforeApproval:
			fields += ", startBeforeApproval: true"
		default:
			comment += " It may change data through " + risk + ", so candidates start after the approval. " +
				"If that is harmless, add startBeforeApproval: true."
		}
		entries = append(entries, entry{object: deployment, fields: fields, comment: comment})
	}
	for _, set := range a.statefulSets {
		entries = append(entries, a.newStatefulSetEntry(set))
	}
	for _, cronJob := range a.cronJobs {
		entries = append(entries, entry{object: cronJob, fields: "name: " + quoteName(cronJob.Name) + ", kind: CronJob"})
	}
	a.addList("workloads", maxWorkloads, entries)
}

// nameVolatileDataStores warns before the onboarding, which moves even an unchanged in-place workload to a new Deployment.
func (a *application) nameVolatileDataStores() {
	for _, deployment := range a.deployments {
		hasStorage := slices.ContainsFunc(deployment.Spec.Template.Spec.Volumes, mayOutlivePod)
		if !a.isBlueGreen(deployment) && hazard.IsDataStore(a.profileOf(deployment).surroundings) && !hasStorage {
			a.addComment("Workload " + deployment.Name + " has no persistent volume, " +
				"so it loses its data when the first promotion replaces its Pod.")
		}
	}
	for _, set := range a.statefulSets {
		if len(set.Spec.VolumeClaimTemplates) == 0 && !slices.ContainsFunc(set.Spec.Template.Spec.Volumes, mayOutlivePod) {
			a.addComment("StatefulSet " + set.Name + " has no persistent volume, so each Pod loses its files at the first promotion.")
		}
	}
}

func mayOutlivePod(v corev1.Volume) bool {
	isTemporary := v.EmptyDir != nil || v.Ephemeral != nil
	isFromAPI := v.ConfigMap != nil || v.Secret != nil || v.Projected != nil || v.DownwardAPI != nil
	return !isTemporary && !isFromAPI
}

// explainReplacement names a difference from plain Kubernetes, where an unchanged Deployment keeps its Pods.
func (a *application) explainReplacement() {
	blueGreen := a.listBlueGreen()
	if len(blueGreen) == 0 {
		return
	}
	a.addComment("Each promotion replaces all blue/green Pods, even if their workload is unchanged.")
	for _, deployment := range blueGreen {
		var emptyDirs []string
		for _, volume := range deployment.Spec.Template.Spec.Volumes {
			if volume.EmptyDir != nil {
				emptyDirs = append(emptyDirs, volume.Name)
			}
		}
		if len(emptyDirs) > 0 {
			a.addComment("Workload " + deployment.Name + " then loses the files in its emptyDir: " + strings.Join(emptyDirs, ", ") + ".")
		}
	}
}

func (a *application) addServices() {
	var entries []entry
	for _, service := range a.services {
		backends := a.backendsOf(service)
		if len(backends) == 0 {
			a.explainRuntimeSelector(service)
			continue
		}
		target := a.selected[service][0]
		switch cutOff := a.statefulSetCutOffBy(service, target); {
		case !slices.ContainsFunc(backends, isNamed(target.Name)):
			a.leaveOutside(service, "would route to "+describeWorkload(target)+", which lacks its port. Make its selector more specific.")
			continue
		case len(backends) > 1 && target.Strategy != v1alpha2.BlueGreen: // an unlisted Service would reach blue/green candidates
			a.leaveOutside(service, "changes immediately, because it selects several workloads. A listed Service routes to only one.")
			continue
		case cutOff != "":
			a.leaveOutside(service, "would route only to "+describeWorkload(target)+", although StatefulSet "+cutOff+" needs it. "+
				"Make its selector more specific.")
			continue
		}

		e := a.newServiceEntry(service, target)
		if len(backends) > 1 {
			e.comment = "This Service no longer reaches Deployment " + backends[1].Name + ". If only monitoring uses it, remove this entry."
		}
		entries = append(entries, e)
		a.serving[target.Name] = true
	}
	a.addList("services", maxServices, entries)
}

func (a *application) newServiceEntry(service *corev1.Service, target *v1alpha2.Workload) entry {
	e := entry{object: service, fields: "name: " + quoteName(service.Name)}
	if a.manifests.Find("Service", service.Name+"-preview") != nil {
		e.fields += ", previewName: " + v1alpha2.ShortName(service.Name, service.Name, "-candidate", v1alpha2.MaxName)
	}
	var ports []string
	for _, port := range servedPorts(service, target.Template.Spec) {
		ports = append(ports, fmt.Sprint(port.Port))
	}
	switch len(ports) {
	case len(service.Spec.Ports):
	case 0:
		e.comment = "Correct the targetPort of this Service. No container of " + describeWorkload(target) + " declares that name."
	default:
		slices.Sort(ports) // TCP and UDP can have the same number
		e.fields += ", ports: [" + strings.Join(slices.Compact(ports), ", ") + "]"
		e.comment = "No container declares the targetPort of the other ports of this Service."
	}
	return e
}

// nameUnmanagedWorkloads names the workloads that no Release can list. addPrePromotionJobs names the Jobs.
func (a *application) nameUnmanagedWorkloads() {
	for _, object := range a.manifests {
		if hook.TimeOf(object) == hook.AtOtherEvents {
			continue
		}
		switch KindOf(object) {
		case "DaemonSet", "ReplicaSet", "Pod":
			if KindOf(object) == "Pod" && hook.NeedsName(object) {
				pattern := hook.NamePattern(object.GetName(), object.GetGenerateName())
				a.leaveUnnamed(object, pattern, "is a hook, and only a Job can be a pre-promotion Job.")
			} else {
				a.leaveOutside(object, "changes immediately, and Countersign does not roll it back.")
			}
		case "Deployment", "StatefulSet", "CronJob":
			if why := a.whyUnlistable(object); why != "" {
				a.leaveOutside(object, why)
			}
		}
	}
}

// whyUnlistable completes a sentence about a Deployment, StatefulSet or CronJob. It is empty if the Release can list the object.
func (a *application) whyUnlistable(object Object) string {
	set, isStatefulSet := object.(*appsv1.StatefulSet)
	hasSameName := func(deployment *appsv1.Deployment) bool { return deployment.Name == object.GetName() }
	switch {
	case isHook(object):
		return "is a hook, and only a Job can be a pre-promotion Job."
	case hasLongName(object):
		return fmt.Sprintf("needs a name with at most %d characters.", v1alpha2.MaxName)
	case isStatefulSet && statefulset.WhyUnsupported(set) != "":
		return statefulset.WhyUnsupported(set) + "."
	case isStatefulSet && slices.ContainsFunc(a.deployments, hasSameName):
		return "has the name of a Deployment, and one Release cannot list both. Rename the Deployment, or give each its own Release."
	}
	return ""
}
