// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package servicespec lets a chart and the operator share a Service. The chart writes a selector and ports at
// each upgrade, but the operator decides which Pods get the traffic, and new ports need an approval. So the
// stored Service differs from its manifest:
//
//	manifest                 stored Service
//	selector: {app: shop}    selector: {app: shop, countersign.dev/release: shop, countersign.dev/color: blue}
//	ports: [{port: 81}]      ports: [{port: 80}], and 81 in countersign.dev/ports until the next promotion
//
// The operator's labels in the selector decide which Pods get traffic. So the chart's labels need an approval only if they
// choose another Deployment (Selected).
//
// The webhook saves the selector and the ports of the manifest in two annotations (Admit), and the operator
// reads them from there.
package servicespec

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/text/jsonsize"
)

// Kind is the kind of a Service in the signatures for its ports.
const Kind v1alpha2.ConfigKind = "Service"

// HashLabel is the label by which a Service selects only the adopted Pods, before the first promotion.
const HashLabel = appsv1.DefaultDeploymentUniqueLabelKey

const operatorKeyPrefix = "countersign.dev/"

func isOperatorKey(key string) bool {
	return strings.HasPrefix(key, operatorKeyPrefix) || key == HashLabel
}

// Split returns a selector's user-defined keys, and those of the operator. Each is nil if it is empty.
func Split(selector map[string]string) (manifestKeys, operatorKeys map[string]string) {
	for key, value := range selector {
		target := &manifestKeys
		if isOperatorKey(key) {
			target = &operatorKeys
		}
		if *target == nil {
			*target = map[string]string{}
		}
		(*target)[key] = value
	}
	return manifestKeys, operatorKeys
}

// Join returns a new selector with the keys of both. The result is never nil.
func Join(manifestKeys, operatorKeys map[string]string) map[string]string {
	selector := map[string]string{}
	maps.Copy(selector, manifestKeys)
	maps.Copy(selector, operatorKeys)
	return selector
}

// SelectsNothing reports whether a selector has the color that no Pod of a Release has.
func SelectsNothing(selector map[string]string) bool {
	return selector[v1alpha2.ReleaseLabel] != "" && selector[v1alpha2.ColorLabel] == v1alpha2.ColorNone
}

// trustedAnnotation returns an annotation of a Service that belongs to a Release. It returns nil for other Services,
// because any user can write their annotations.
func trustedAnnotation(svc *corev1.Service, key string) []byte {
	if svc.Labels[v1alpha2.ReleaseLabel] == "" {
		return nil
	}
	return []byte(svc.Annotations[key])
}

// Selector returns the selector of the manifest, or nil if it has none.
func Selector(svc *corev1.Service) map[string]string {
	manifestKeys, _ := Split(savedSelectorOf(svc))
	return manifestKeys
}

// savedSelectorOf returns the selector in the annotation. Without a valid annotation, it returns the selector of the Service.
//
// A recreated Service has the annotation before a Release owns it. So the annotation of a Service
// without a Release counts too, but only if that Service selects nothing.
func savedSelectorOf(svc *corev1.Service) map[string]string {
	if svc.Labels[v1alpha2.ReleaseLabel] == "" && len(svc.Spec.Selector) > 0 && !SelectsNothing(svc.Spec.Selector) {
		return svc.Spec.Selector
	}
	var saved map[string]string
	err := jsonsize.Unmarshal([]byte(svc.Annotations[v1alpha2.SelectorAnnotation]), &saved, jsonsize.SmallLimit)
	if err != nil || !isValidSelector(saved) {
		return svc.Spec.Selector
	}
	return saved
}

// EncodeSelector returns the value of the annotation for a selector.
func EncodeSelector(manifestKeys map[string]string) string {
	text, _ := json.Marshal(Join(manifestKeys, nil)) // strings always have an encoding
	return string(text)
}

func isValidSelector(selector map[string]string) bool {
	for key, value := range selector {
		if len(content.IsLabelKey(key))+len(content.IsLabelValue(value)) > 0 {
			return false
		}
	}
	return true
}

// savedPorts is the value of the annotation for ports.
type savedPorts struct {
	// Ports are the ports of the manifest.
	Ports v1alpha2.ServicePorts `json:"ports"`
	// FirstHash is the hash of the ports before the first change.
	FirstHash string `json:"first"`
}

// savedPortsOf returns the ports in the annotation. Without a valid annotation, it returns the ports of the Service.
func savedPortsOf(svc *corev1.Service) (saved savedPorts) {
	err := jsonsize.Unmarshal(trustedAnnotation(svc, v1alpha2.PortsAnnotation), &saved, jsonsize.SmallLimit)
	if err != nil || !areValidPorts(saved.Ports.WithDefaults()) {
		return savedPorts{Ports: v1alpha2.PortsOf(svc.Spec.Ports), FirstHash: Hash(svc.Spec.Ports)}
	}
	return saved
}

// areValidPorts reports whether the API server would accept these ports, and whether they fit into the status.
func areValidPorts(ports []corev1.ServicePort) bool {
	if len(ports) == 0 || len(ports) > v1alpha2.MaxServicePorts {
		return false
	}
	needsName := len(ports) > 1
	for i, p := range ports {
		isDuplicate := hasPort(ports[:i], p) || hasPortName(ports[:i], p)
		if isDuplicate || !isValidPort(p, needsName) {
			return false
		}
	}
	return true
}

func isValidPort(p corev1.ServicePort, needsName bool) bool {
	targetErrors := validation.IsValidPortNum(p.TargetPort.IntValue())
	if p.TargetPort.Type == intstr.String {
		targetErrors = validation.IsValidPortName(p.TargetPort.StrVal)
	}
	if len(targetErrors) > 0 || len(validation.IsValidPortNum(int(p.Port))) > 0 {
		return false
	}
	if (p.Name != "" || needsName) && len(validation.IsDNS1123Label(p.Name)) > 0 {
		return false
	}
	if p.AppProtocol != nil && len(content.IsLabelKey(*p.AppProtocol)) > 0 {
		return false
	}
	return slices.Contains([]corev1.Protocol{corev1.ProtocolTCP, corev1.ProtocolUDP, corev1.ProtocolSCTP}, p.Protocol)
}

// indexOfPort finds the port with the same number and protocol, which is how Kubernetes identifies it.
func indexOfPort(ports []corev1.ServicePort, p corev1.ServicePort) int {
	return slices.IndexFunc(ports, func(o corev1.ServicePort) bool { return o.Port == p.Port && o.Protocol == p.Protocol })
}

func hasPort(ports []corev1.ServicePort, p corev1.ServicePort) bool {
	return indexOfPort(ports, p) >= 0
}

func hasPortName(ports []corev1.ServicePort, p corev1.ServicePort) bool {
	return slices.ContainsFunc(ports, func(o corev1.ServicePort) bool { return o.Name == p.Name })
}

// Hash identifies ports in any order, without their node ports.
func Hash(ports []corev1.ServicePort) string {
	return digest.PortsHash(slices.SortedFunc(slices.Values(ports), func(a, b corev1.ServicePort) int {
		return cmp.Or(cmp.Compare(a.Port, b.Port), cmp.Compare(a.Protocol, b.Protocol))
	}))
}

// HashWithNodePorts is Hash for a Service on which a change of the node ports may wait. change can be nil.
func HashWithNodePorts(ports []corev1.ServicePort, change *v1alpha2.NodePortChange) string {
	if change == nil {
		return Hash(ports)
	}
	sum := sha256.Sum256([]byte(Hash(ports) + change.ID()))
	return hex.EncodeToString(sum[:16])
}

// ManifestHash identifies the ports in the latest manifest, whether or not they await approval. The signatures of a Service name this
// hash.
func ManifestHash(svc *corev1.Service) string {
	ports := svc.Spec.Ports
	if waiting := WaitingPorts(svc); waiting != nil {
		ports = waiting.WithDefaults()
	}
	return HashWithNodePorts(ports, WaitingNodePorts(svc))
}

// WaitingPorts returns the ports of the manifest if the Service has others, or nil.
func WaitingPorts(svc *corev1.Service) v1alpha2.ServicePorts {
	if len(trustedAnnotation(svc, v1alpha2.PortsAnnotation)) == 0 {
		return nil
	}
	if saved := savedPortsOf(svc); Hash(saved.Ports.WithDefaults()) != Hash(svc.Spec.Ports) {
		return saved.Ports
	}
	return nil
}

// RevisionHashes returns what the ports of the manifest add to the hash of a revision, and what the ports of the Service add.
// The ports that the Service began with add nothing. So an earlier manifest gives the earlier hash, and a switch changes
// no hash.
//
// For example, a Service began with port 80, and its manifest now has port 81. Then wanted is the hash of port 81, and
// served is empty. After the switch, both are the hash of port 81. If the manifest returns to port 80, wanted is empty.
func RevisionHashes(svc *corev1.Service) (wanted, served string) {
	if len(trustedAnnotation(svc, v1alpha2.PortsAnnotation)) == 0 {
		return "", ""
	}
	saved := savedPortsOf(svc)
	hashUnlessFirst := func(ports []corev1.ServicePort) string {
		if hash := Hash(ports); hash != saved.FirstHash {
			return hash
		}
		return ""
	}
	return hashUnlessFirst(saved.Ports.WithDefaults()), hashUnlessFirst(svc.Spec.Ports)
}

// OperatorEntry returns the position of the operator's entry in metadata.managedFields, from 1, or 0 if there is none.
func OperatorEntry(svc *corev1.Service) int {
	isOperator := func(entry metav1.ManagedFieldsEntry) bool { return entry.Manager == v1alpha2.FieldManager }
	return 1 + slices.IndexFunc(svc.ManagedFields, isOperator)
}

// DisownManager is the field manager of the requests that only remove the operator's entry. So an audit log can
// distinguish them from switches.
const DisownManager = "countersign-disown"

// Disown returns the operation of a JSON patch that removes the operator's entry at a position. The first entry can be
// the only one, for example after a switch has changed both the selector and the ports. Without any entry, the next
// apply would have a conflict with all fields. So an entry that owns only a label takes its place.
func Disown(position int) (op, path string, value any) {
	path = fmt.Sprint("/metadata/managedFields/", position-1)
	if position > 1 {
		return "remove", path, nil
	}
	return "replace", path, metav1.ManagedFieldsEntry{
		Manager:    DisownManager,
		Operation:  metav1.ManagedFieldsOperationUpdate,
		APIVersion: "v1",
		FieldsType: "FieldsV1",
		FieldsV1:   metav1.NewFieldsV1(`{"f:metadata":{"f:labels":{"f:` + v1alpha2.ReleaseLabel + `":{}}}}`),
	}
}
