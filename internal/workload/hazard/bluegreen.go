// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package hazard

import (
	"path"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// Workload is a Deployment with the objects around it.
type Workload struct {
	Name     string
	Template *corev1.PodTemplateSpec
	// Services are those that select its Pods.
	Services []Service
	// AccessModes are those of the PersistentVolumeClaims, by name. A claim that it lacks counts as ReadWriteOnce.
	AccessModes map[string][]corev1.PersistentVolumeAccessMode
}

// Service is a Service that selects the Pods of a Workload.
type Service struct {
	Name                     string
	Ports                    []corev1.ServicePort
	PublishNotReadyAddresses bool
}

// ServiceOf describes a Service.
func ServiceOf(svc *corev1.Service) Service {
	return Service{Name: svc.Name, Ports: svc.Spec.Ports, PublishNotReadyAddresses: svc.Spec.PublishNotReadyAddresses}
}

// StrategyAdvice returns the two choices for a workload with a hazard. field is the path of its declaration in the Release.
func StrategyAdvice(field string) string {
	return "Set strategy: InPlace in " + field + " of the Release, or strategy: BlueGreen if two versions can run together"
}

// OfBlueGreen says why blue/green could lose the data of a workload, or fail to start it. The result completes the word "It", and is
// empty if the manifests show no such reason.
func OfBlueGreen(w Workload) string {
	for _, claim := range Claims(&w.Template.Spec) {
		// A second node cannot attach such a volume. On the same node, two versions write the same files.
		// See https://kubernetes.io/docs/concepts/storage/persistent-volumes/#access-modes
		modes := w.AccessModes[claim]
		if !slices.Contains(modes, corev1.ReadWriteMany) && !slices.Contains(modes, corev1.ReadOnlyMany) {
			return "mounts PersistentVolumeClaim " + claim + ", which two versions may not be able to share"
		}
	}
	if IsDataStore(w) {
		return "looks like a data store or cache, which each blue/green release would empty"
	}
	for _, service := range w.Services {
		// A listed Service hides the candidate's Pods from each other. Any other Service makes them peers of the active Pods.
		if service.PublishNotReadyAddresses {
			return "finds its peers through Service " + service.Name + " (publishNotReadyAddresses), which cannot separate two versions"
		}
	}
	return ""
}

// Claims names the PersistentVolumeClaims of a Pod.
func Claims(pod *corev1.PodSpec) (names []string) {
	for i := range pod.Volumes {
		if claim := pod.Volumes[i].PersistentVolumeClaim; claim != nil {
			names = append(names, claim.ClaimName)
		}
	}
	return names
}

var (
	// dataStoreName matches only the end of a name, because redis-commander and kafka-ui are web applications.
	dataStoreName = regexp.MustCompile(`(^|-)(cache|db|database|redis|valkey|keydb|dragonfly|memcached|varnish|postgres|postgresql|mysql|` +
		`mariadb|mongo|mongodb|cassandra|couchdb|clickhouse|influxdb|prometheus|elasticsearch|opensearch|solr|meilisearch|qdrant|minio|` +
		`etcd|zookeeper|kafka|rabbitmq|nats)(-server|-master|-primary|-replicas?)?$`)
	// dataStorePorts are those of etcd, MySQL, NATS, PostgreSQL, AMQP, Redis, Kafka, Elasticsearch, Memcached and MongoDB.
	dataStorePorts = []int32{2379, 3306, 4222, 5432, 5672, 6379, 9092, 9200, 11211, 27017}
)

// IsDataStore reports whether a workload has the name, an image or a Service port of a database, a queue or a cache.
func IsDataStore(w Workload) bool {
	names := RoleNames(w.Name, w.Template)
	for _, container := range w.Template.Spec.Containers {
		repository, _, _ := strings.Cut(container.Image, "@")
		name, _, _ := strings.Cut(path.Base(repository), ":")
		names = append(names, name)
	}
	servesData := func(service Service) bool {
		return slices.ContainsFunc(service.Ports, func(port corev1.ServicePort) bool { return isDataStorePort(port, &w.Template.Spec) })
	}
	return slices.ContainsFunc(w.Services, servesData) || slices.ContainsFunc(names, dataStoreName.MatchString)
}

// isDataStorePort is false for a port whose named target no container declares, because it reaches no Pod.
func isDataStorePort(port corev1.ServicePort, pod *corev1.PodSpec) bool {
	target := port.TargetPort.IntVal
	if name := port.TargetPort.StrVal; name != "" {
		target = portNamed(pod, name)
		if target == 0 {
			return false
		}
	}
	return slices.Contains(dataStorePorts, port.Port) || slices.Contains(dataStorePorts, target)
}

func portNamed(pod *corev1.PodSpec, name string) int32 {
	for _, container := range slices.Concat(pod.Containers, pod.InitContainers) {
		if i := slices.IndexFunc(container.Ports, func(port corev1.ContainerPort) bool { return port.Name == name }); i >= 0 {
			return container.Ports[i].ContainerPort
		}
	}
	return 0
}

// RoleNames returns the names by which a chart says what a Deployment does.
func RoleNames(deployment string, template *corev1.PodTemplateSpec) []string {
	return []string{deployment, template.Labels["app.kubernetes.io/component"], template.Labels["component"]}
}
