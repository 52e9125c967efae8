// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policy

import (
	"fmt"
	"regexp"
	"slices"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// kubernetesControllerList matches a list of Kubernetes' own controllers in a policy variable. Some
// clusters use other names for them, so people may adjust these variables. No person and no
// ServiceAccount of a tenant can have such a name.
var kubernetesControllerList = regexp.MustCompile(`^\[` + kubernetesController + `(, *\s*` + kubernetesController + `)*\]$`)

const kubernetesController = `'system:(serviceaccount:kube-system:[a-z0-9-]+|kube-controller-manager)'`

// adjustableVariables are the names of these variables.
var adjustableVariables = []string{"controllers", "replicaSetControllers", "jobControllers", "cronJobControllers", "namespaceControllers"}

// Getter reads the object with a name from the cluster.
type Getter func(name string, into Object) error

// Object is a policy, a binding or the configuration of the webhook.
type Object interface {
	metav1.Object
	runtime.Object
}

// Difference is an error about an object that is missing or changed. It says how to restore the object.
type Difference string

func (d Difference) Error() string { return string(d) }

// Compare returns the first Difference between the manifests and the cluster, or an error of get.
func (m *Manifests) Compare(get Getter) error {
	for i := range m.Policies {
		if err := comparePolicy(get, &m.Policies[i]); err != nil {
			return err
		}
	}
	for i := range m.Bindings {
		if err := compareBinding(get, &m.Bindings[i]); err != nil {
			return err
		}
	}
	return m.compareWebhook(get)
}

func (get Getter) readExisting(kind, name string, into Object) error {
	err := get(name, into)
	switch {
	case apierrors.IsNotFound(err):
		return Difference(fmt.Sprintf("%s %s is missing. %s", kind, name, InstallAdvice))
	case err != nil:
		return fmt.Errorf("read %s %s: %w", kind, name, err)
	case into.GetDeletionTimestamp() != nil:
		return Difference(fmt.Sprintf("%s %s is being deleted. %s", kind, name, InstallAdvice))
	}
	return nil
}

func newDifference(kind string, o Object, where string) error {
	return Difference(fmt.Sprintf("%s %s was changed: %s differs from this version of Countersign. %s",
		kind, o.GetName(), where, ReplaceAdvice(kind, o.GetName())))
}

func comparePolicy(get Getter, want *admissionregistrationv1.ValidatingAdmissionPolicy) error {
	const kind = "ValidatingAdmissionPolicy"
	var have admissionregistrationv1.ValidatingAdmissionPolicy
	if err := get.readExisting(kind, want.Name, &have); err != nil {
		return err
	}
	haveSpec := have.Spec.DeepCopy()
	wantSpec := want.Spec.DeepCopy()
	for i, v := range haveSpec.Variables {
		if i < len(wantSpec.Variables) &&
			slices.Contains(adjustableVariables, v.Name) && kubernetesControllerList.MatchString(v.Expression) {
			wantSpec.Variables[i].Expression = v.Expression
		}
	}
	for _, spec := range []*admissionregistrationv1.ValidatingAdmissionPolicySpec{haveSpec, wantSpec} {
		spec.MatchConstraints = matchWithDefaults(spec.MatchConstraints)
		spec.FailurePolicy = orValue(spec.FailurePolicy, admissionregistrationv1.Fail)
	}
	for _, part := range []struct {
		where      string
		have, want any
	}{
		{"spec.failurePolicy", haveSpec.FailurePolicy, wantSpec.FailurePolicy},
		{"spec.paramKind", haveSpec.ParamKind, wantSpec.ParamKind},
		{"spec.matchConstraints", haveSpec.MatchConstraints, wantSpec.MatchConstraints},
		{"spec.matchConditions", haveSpec.MatchConditions, wantSpec.MatchConditions},
		{"spec.variables", haveSpec.Variables, wantSpec.Variables},
		{"spec.validations", haveSpec.Validations, wantSpec.Validations},
	} {
		if !equality.Semantic.DeepEqual(part.have, part.want) {
			return newDifference(kind, &have, part.where)
		}
	}
	return nil
}

func compareBinding(get Getter, want *admissionregistrationv1.ValidatingAdmissionPolicyBinding) error {
	const kind = "ValidatingAdmissionPolicyBinding"
	var have admissionregistrationv1.ValidatingAdmissionPolicyBinding
	if err := get.readExisting(kind, want.Name, &have); err != nil {
		return err
	}
	haveSpec := have.Spec.DeepCopy()
	wantSpec := want.Spec.DeepCopy()
	haveSpec.MatchResources = matchWithDefaults(haveSpec.MatchResources)
	wantSpec.MatchResources = matchWithDefaults(wantSpec.MatchResources)
	if !slices.Contains(haveSpec.ValidationActions, admissionregistrationv1.Deny) {
		return newDifference(kind, &have, "spec.validationActions")
	}
	haveSpec.ValidationActions = wantSpec.ValidationActions // additional actions do not weaken Deny
	if !equality.Semantic.DeepEqual(haveSpec, wantSpec) {
		return newDifference(kind, &have, "spec")
	}
	return nil
}

// compareWebhook ignores the address of the webhook. The self-test proves that the API server
// calls the right one.
func (m *Manifests) compareWebhook(get Getter) error {
	const kind = "MutatingWebhookConfiguration"
	var have admissionregistrationv1.MutatingWebhookConfiguration
	if err := get.readExisting(kind, m.Webhook.Name, &have); err != nil {
		return err
	}
	if !slices.EqualFunc(normalizeWebhooks(have.Webhooks), normalizeWebhooks(m.Webhook.Webhooks), isAsShipped) {
		return newDifference(kind, &have, "webhooks")
	}
	return nil
}

// isAsShipped compares two normalized webhooks. It accepts a longer timeout, which a slow API server can need: the webhook then fails
// open less often.
func isAsShipped(have, shipped admissionregistrationv1.MutatingWebhook) bool {
	have.TimeoutSeconds = new(min(*have.TimeoutSeconds, *shipped.TimeoutSeconds))
	return equality.Semantic.DeepEqual(have, shipped)
}

// matchWithDefaults adds the defaults that the API server adds to a manifest.
func matchWithDefaults(m *admissionregistrationv1.MatchResources) *admissionregistrationv1.MatchResources {
	if m == nil {
		m = &admissionregistrationv1.MatchResources{}
	}
	m = m.DeepCopy()
	m.MatchPolicy = orValue(m.MatchPolicy, admissionregistrationv1.Equivalent)
	m.NamespaceSelector = orValue(m.NamespaceSelector, metav1.LabelSelector{})
	m.ObjectSelector = orValue(m.ObjectSelector, metav1.LabelSelector{})
	for _, rules := range [][]admissionregistrationv1.NamedRuleWithOperations{m.ResourceRules, m.ExcludeResourceRules} {
		for i := range rules {
			rules[i].Scope = orValue(rules[i].Scope, admissionregistrationv1.AllScopes)
		}
	}
	return m
}

func normalizeWebhooks(webhooks []admissionregistrationv1.MutatingWebhook) []admissionregistrationv1.MutatingWebhook {
	normal := make([]admissionregistrationv1.MutatingWebhook, len(webhooks))
	for i := range webhooks {
		w := webhooks[i].DeepCopy()
		w.ClientConfig = admissionregistrationv1.WebhookClientConfig{}
		w.FailurePolicy = orValue(w.FailurePolicy, admissionregistrationv1.Fail)
		w.MatchPolicy = orValue(w.MatchPolicy, admissionregistrationv1.Equivalent)
		w.NamespaceSelector = withoutExclusions(w.NamespaceSelector)
		w.ObjectSelector = orValue(w.ObjectSelector, metav1.LabelSelector{})
		w.ReinvocationPolicy = orValue(w.ReinvocationPolicy, admissionregistrationv1.NeverReinvocationPolicy)
		w.TimeoutSeconds = orValue(w.TimeoutSeconds, 10)
		for j := range w.Rules {
			w.Rules[j].Scope = orValue(w.Rules[j].Scope, admissionregistrationv1.AllScopes)
		}
		normal[i] = *w
	}
	return normal
}

// withoutExclusions removes the expressions that leave out namespaces. Managed clusters add these for
// their own namespaces. They do not weaken the gate: the policies deny all changes and votes that the
// webhook has not signed.
func withoutExclusions(s *metav1.LabelSelector) *metav1.LabelSelector {
	if s == nil {
		return &metav1.LabelSelector{}
	}
	s.MatchExpressions = slices.DeleteFunc(s.MatchExpressions, func(e metav1.LabelSelectorRequirement) bool {
		isWatchList := e.Key == corev1.LabelMetadataName && s.MatchLabels != nil // the chart's value watchNamespaces
		return isWatchList || e.Operator == metav1.LabelSelectorOpNotIn || e.Operator == metav1.LabelSelectorOpDoesNotExist
	})
	return s
}

func orValue[T any](p *T, value T) *T {
	if p == nil {
		return &value
	}
	return p
}
