// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package evidence

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

func TestAForcedDeletionLosesNoRecord(t *testing.T) {
	in := &world.World{}
	in.Release.DeletionTimestamp = &metav1.Time{}
	in.Release.Status.Active = &v1alpha2.ActiveStatus{}
	in.Release.Status.Unrecorded = []runtime.RawExtension{{Raw: encode(record.Record{ID: "waiting"})}}

	actions := ForceDeletion(in)
	store, _ := actions[0].(effect.Append)
	if len(actions) != 2 || len(store.Records) != 2 || store.Records[0].ID != "waiting" || store.Records[1].Type != record.TypeDeletion {
		t.Errorf("got %+v", actions)
	}
}
