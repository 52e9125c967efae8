// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policy

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"github.com/countersign/countersign/config/webhook"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
)

// These are the namespace and the user name of the operator in the manifests.
const (
	shippedNamespace = "countersign-system"
	shippedUser      = "system:serviceaccount:" + shippedNamespace + ":countersign-operator"
)

// Manifests are the objects of the gate that the API server must have.
type Manifests struct {
	Policies []admissionregistrationv1.ValidatingAdmissionPolicy
	Bindings []admissionregistrationv1.ValidatingAdmissionPolicyBinding
	Webhook  admissionregistrationv1.MutatingWebhookConfiguration
}

// Read parses the manifests of the policies and the webhook. It replaces the parts that depend on
// the installation: the operator's namespace and user name, and the expressions of the given variables.
func Read(operatorUser string, variables map[string]string) (*Manifests, error) {
	m := &Manifests{}
	namespace, _, _ := strings.Cut(strings.TrimPrefix(operatorUser, "system:serviceaccount:"), ":")
	installed := strings.NewReplacer(shippedUser, operatorUser, shippedNamespace, namespace)
	names, err := fs.Glob(Files, "*.yaml")
	if err != nil {
		return nil, fmt.Errorf("list the policies: %w", err)
	}
	for _, name := range names {
		raw, err := fs.ReadFile(Files, name)
		if err != nil {
			return nil, fmt.Errorf("read policy: %w", err)
		}
		text := installed.Replace(string(raw))
		if err := m.addDocuments([]byte(text)); err != nil {
			return nil, fmt.Errorf("read policy %s: %w", name, err)
		}
	}
	for i := range m.Policies {
		for j, v := range m.Policies[i].Spec.Variables {
			m.Policies[i].Spec.Variables[j].Expression = cmp.Or(variables[v.Name], v.Expression)
		}
	}
	if err := m.addDocuments(webhook.Configuration); err != nil {
		return nil, fmt.Errorf("read the webhook's configuration: %w", err)
	}
	if len(m.Policies) == 0 || len(m.Bindings) == 0 || len(m.Webhook.Webhooks) == 0 {
		return nil, errors.New("the manifests have no policies, no bindings or no webhooks")
	}
	return m, nil
}

func (m *Manifests) addDocuments(raw []byte) error {
	decoder := utilyaml.NewYAMLOrJSONDecoder(bytes.NewReader(raw), 4096)
	for {
		var document json.RawMessage
		err := decoder.Decode(&document)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := m.addDocument(document); err != nil {
			return err
		}
	}
}

func (m *Manifests) addDocument(raw []byte) error {
	if len(raw) == 0 || string(raw) == "null" {
		return nil
	}
	var kind metav1.TypeMeta
	if err := json.Unmarshal(raw, &kind); err != nil {
		return err
	}
	switch kind.Kind {
	case "ValidatingAdmissionPolicy":
		m.Policies = append(m.Policies, admissionregistrationv1.ValidatingAdmissionPolicy{})
		return decodeStrictly(raw, &m.Policies[len(m.Policies)-1])
	case "ValidatingAdmissionPolicyBinding":
		m.Bindings = append(m.Bindings, admissionregistrationv1.ValidatingAdmissionPolicyBinding{})
		return decodeStrictly(raw, &m.Bindings[len(m.Bindings)-1])
	case "MutatingWebhookConfiguration":
		return decodeStrictly(raw, &m.Webhook)
	}
	return nil
}

func decodeStrictly(raw []byte, into any) error {
	decoder := json.NewDecoder(bytes.NewReader(raw))
	decoder.DisallowUnknownFields()
	return decoder.Decode(into)
}
