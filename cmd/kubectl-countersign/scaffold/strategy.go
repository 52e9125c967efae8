// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"regexp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/workload/hazard"
)

// profile is what the manifests say about one Deployment.
type profile struct {
	*appsv1.Deployment
	// ports are the Service ports that route to this Deployment and to no other.
	ports []servedPort
	// sharesService is true if a Service routes to this Deployment and to another.
	sharesService bool
	// surroundings has its Services and volumes.
	surroundings hazard.Workload
	// existing is the Deployment's strategy in the Release that the manifests already have, or empty.
	existing v1alpha2.Strategy
}

// rule proposes a strategy for the Deployments that it matches. The reason becomes a comment in the Release.
type rule struct {
	matches  func(profile) bool
	strategy v1alpha2.Strategy
	reason   string
}

// rulesFor returns the rules in order of precedence. A wrong InPlace only costs the preview, but a wrong BlueGreen can lose data or run
// unapproved work. unsafe is the result of hazard.OfBlueGreen.
func rulesFor(unsafe string) []rule {
	return []rule{
		{usesRecreate, v1alpha2.InPlace, "Its Deployment uses Recreate, so two versions must not run at the same time."},
		{hasOnlySharedServices, v1alpha2.InPlace, "It shares its Services with another Deployment, so they cannot switch separately."},
		{hasNoService, v1alpha2.InPlace,
			"No Service routes to it, so it is probably a worker, whose new version must not take on work before the approval."},
		{isAlready(v1alpha2.BlueGreen), v1alpha2.BlueGreen, "The existing Release has this strategy."},
		{func(profile) bool { return unsafe != "" }, v1alpha2.InPlace, "It " + unsafe + "."},
		{isBackgroundProcess, v1alpha2.InPlace, "It looks like a queue consumer or controller, which must not start before its approval."},
		{servesOnlyMetrics, v1alpha2.InPlace, "Its Services expose only metrics or health checks."},
		{hasOnlyHeadlessServices, v1alpha2.InPlace, "Its Services are headless, so a candidate could join the active Pods as a peer."},
		{isAlready(v1alpha2.InPlace), v1alpha2.InPlace, "The existing Release has this strategy."},
		{servesHTTP, v1alpha2.BlueGreen, "It looks like a stateless HTTP or gRPC server."},
	}
}

var whenInDoubt = rule{
	strategy: v1alpha2.InPlace,
	reason: "Its protocol is unknown, so it has no preview, and the previews of other workloads call its old version. " +
		"If it is a stateless server, choose BlueGreen, and see " + callsGuide + ".",
}

func proposeStrategy(p profile) rule {
	for _, r := range rulesFor(hazard.OfBlueGreen(p.surroundings)) {
		if r.matches(p) {
			return r
		}
	}
	return whenInDoubt
}

func usesRecreate(p profile) bool {
	return p.Spec.Strategy.Type == appsv1.RecreateDeploymentStrategyType
}

func hasOnlySharedServices(p profile) bool { return hasNoService(p) && p.sharesService }

func hasNoService(p profile) bool { return len(p.ports) == 0 }

func isAlready(strategy v1alpha2.Strategy) func(profile) bool {
	return func(p profile) bool { return p.existing == strategy }
}

var (
	backgroundName = regexp.MustCompile(`(^|-)(workers?|consumers?|queues?|celery|sidekiq|scheduler|cron|controller|operator)(-|$)`)
	// backgroundCommand matches whole arguments, because web servers have flags such as --workers.
	backgroundCommand = regexp.MustCompile(`(^|[\s/])(worker|rqworker|consumer|celery|sidekiq|queue:work|messenger:consume)(\s|$)`)
)

func isBackgroundProcess(p profile) bool {
	runsBackgroundCommand := func(c corev1.Container) bool {
		return backgroundCommand.MatchString(strings.Join(slices.Concat(c.Command, c.Args), " "))
	}
	return slices.ContainsFunc(hazard.RoleNames(p.Name, &p.Spec.Template), backgroundName.MatchString) ||
		slices.ContainsFunc(p.Spec.Template.Spec.Containers, runsBackgroundCommand)
}

func servesOnlyMetrics(p profile) bool {
	return !slices.ContainsFunc(p.ports, func(port servedPort) bool { return !port.isForMonitoring() })
}

func hasOnlyHeadlessServices(p profile) bool {
	return !slices.ContainsFunc(p.ports, func(port servedPort) bool { return port.service.Spec.ClusterIP != corev1.ClusterIPNone })
}

func servesHTTP(p profile) bool {
	return slices.ContainsFunc(p.ports, func(port servedPort) bool { return port.isHTTP() && !port.isForMonitoring() })
}

// servedPort is a port of a Service, with the container port behind it.
type servedPort struct {
	corev1.ServicePort
	service *corev1.Service
	// target has only a number if no container declares the port.
	target corev1.ContainerPort
	// hasHTTPProbe is true if the kubelet probes the target with HTTP or gRPC.
	hasHTTPProbe bool
	// calledAs has the addresses by which other workloads call this port.
	calledAs []address
}

// servedPorts returns the ports of a Service that route to a Pod. A target port with a name reaches no Pod unless a container
// declares that name. A number needs no declaration.
func servedPorts(service *corev1.Service, pod corev1.PodSpec) (ports []servedPort) {
	for _, port := range service.Spec.Ports {
		served := servedPort{ServicePort: port, service: service, target: corev1.ContainerPort{ContainerPort: port.TargetPort.IntVal}}
		containers := slices.Concat(pod.Containers, pod.InitContainers)
		for _, container := range containers {
			if i := slices.IndexFunc(container.Ports, func(p corev1.ContainerPort) bool { return refersTo(port.TargetPort, p) }); i >= 0 {
				served.target = container.Ports[i]
			}
		}
		served.hasHTTPProbe = slices.ContainsFunc(containers, func(c corev1.Container) bool { return probesWithHTTP(c, served.target) })
		if served.target.ContainerPort != 0 {
			ports = append(ports, served)
		}
	}
	return ports
}

func refersTo(ref intstr.IntOrString, port corev1.ContainerPort) bool {
	return ref == intstr.FromInt32(port.ContainerPort) || ref == intstr.FromString(port.Name)
}

func probesWithHTTP(container corev1.Container, port corev1.ContainerPort) bool {
	return slices.ContainsFunc([]*corev1.Probe{container.ReadinessProbe, container.LivenessProbe}, func(probe *corev1.Probe) bool {
		switch {
		case probe == nil:
			return false
		case probe.GRPC != nil:
			return probe.GRPC.Port == port.ContainerPort
		}
		return probe.HTTPGet != nil && refersTo(probe.HTTPGet.Port, port)
	})
}

var (
	monitoringName = regexp.MustCompile(`(^|-)(metrics?|prom|prometheus|exporter|monitoring|telemetry|healthz?|healthcheck|probes?)$`)
	httpName       = regexp.MustCompile(`http|grpc|h2c|(^|-)(web|api|ui|rest)(-|$)`)
	// httpPorts include the defaults of Rails and Express (3000), Sinatra (4567) and Django (8000).
	httpPorts = []int32{80, 443, 3000, 4567, 8000, 8080, 8443}
)

func (p servedPort) isForMonitoring() bool {
	names := []string{p.Name, p.target.Name, p.service.Name}
	if len(p.calledAs) > 0 { // An exporter that a frontend calls exports documents. But a scraper also names its targets.
		return slices.ContainsFunc(names, func(name string) bool { return strings.HasSuffix(name, "metrics") })
	}
	return slices.ContainsFunc(names, monitoringName.MatchString)
}

func (p servedPort) isHTTP() bool {
	if p.Protocol != "" && p.Protocol != corev1.ProtocolTCP {
		return false
	}
	names := []string{p.Name, p.target.Name, ptr.Deref(p.AppProtocol, "")}
	for _, to := range p.calledAs {
		names = append(names, to.scheme)
	}
	return p.hasHTTPProbe || p.hasNumber(httpPorts) || slices.ContainsFunc(names, httpName.MatchString)
}

func (p servedPort) hasNumber(numbers []int32) bool {
	return slices.Contains(numbers, p.Port) || slices.Contains(numbers, p.target.ContainerPort)
}
