// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/countersign/countersign/api/v1alpha2"
	auditrecord "github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/test/framework"
)

// AwaitRecord returns the record of a switch to a digest in the namespace of a shop.
func (s *Shop) AwaitRecord(t *testing.T, digest string) (found *auditrecord.Record) {
	t.Helper()
	framework.Eventually(t, "the switch has a record", func() error {
		list, err := s.Admin.Resource("auditrecords", "").List(framework.Context(),
			metav1.ListOptions{LabelSelector: v1alpha2.RecordNamespaceLabel + "=" + s.Namespace})
		if err != nil {
			return err
		}
		for _, item := range list.Items {
			var stored v1alpha2.AuditRecord
			err := runtime.DefaultUnstructuredConverter.FromUnstructured(item.Object, &stored)
			line, unpacked := auditrecord.Unpack(stored.Data)
			r, parsed := auditrecord.Parse(line)
			if err := errors.Join(err, unpacked, parsed); err != nil {
				return err
			}
			if r.Type == auditrecord.TypeSwitch && r.Switch.To == digest {
				found = r
				return nil
			}
		}
		return fmt.Errorf("none of %d records has the digest", len(list.Items))
	})
	return found
}

// AuditRecords returns the records with a label, and the first word of each summary.
func (s *Shop) AuditRecords(t *testing.T, selector string) (all []*auditrecord.Record, words []string, err error) {
	list, err := s.Admin.Resource("auditrecords", "").List(framework.Context(), metav1.ListOptions{LabelSelector: selector})
	if err != nil {
		return nil, nil, err
	}
	for _, item := range list.Items {
		var stored v1alpha2.AuditRecord
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(item.Object, &stored); err != nil {
			return nil, nil, err
		}
		line, _ := auditrecord.Unpack(stored.Data)
		r, err := auditrecord.Parse(line)
		if err != nil {
			return nil, nil, err
		}
		all, words = append(all, r), append(words, strings.Fields(stored.Summary)[0])
	}
	return all, words, nil
}

// AwaitRecorded waits until the records of the shop have these summaries, and returns them.
func (s *Shop) AwaitRecorded(t *testing.T, want string) (all []*auditrecord.Record) {
	t.Helper()
	framework.Eventually(t, "the records are "+want, func() error {
		var got []string
		var err error
		if all, got, err = s.AuditRecords(t, v1alpha2.RecordNamespaceLabel+"="+s.Namespace+","+v1alpha2.ReleaseLabel); strings.Join(got, " ") != want {
			return fmt.Errorf("got %v (error: %q)", got, Text(err))
		}
		return nil
	})
	return all
}

func (s *Shop) ReplicasOf(t *testing.T, color string) int64 {
	t.Helper()
	d, err := s.Admin.Resource("deployments", s.Namespace).Get(framework.Context(), "shop-"+color, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	n, _, _ := unstructured.NestedInt64(d.Object, "spec", "replicas")
	return n
}

func (s *Shop) AwaitPolicyRecord(t *testing.T, name string, isDeleted bool) (found *auditrecord.Record) {
	t.Helper()
	framework.Eventually(t, "the policy has its record", func() error {
		var stored v1alpha2.AuditRecordList
		if err := s.Client(t, framework.Admin).List(t.Context(), &stored); err != nil {
			return err
		}
		for _, o := range stored.Items {
			line, err := auditrecord.Unpack(o.Data)
			framework.Must(t, err)
			found, err = auditrecord.Parse(line)
			framework.Must(t, err)
			if found.Control != nil && found.Control.Name == name && (found.Control.Policy == nil) == isDeleted {
				return nil
			}
		}
		return fmt.Errorf("none of %d records is about %s", len(stored.Items), name)
	})
	return found
}
