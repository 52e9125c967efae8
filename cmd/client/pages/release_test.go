// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/cmd/client/view"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestPageShowsHealthAndUndo(t *testing.T) {
	w := &view.World{Now: time.Now(), Person: &view.Person{User: "erin@example.com"}}
	st := &w.Release.Status
	st.Active = &v1alpha1.ActiveStatus{Revision: v1alpha1.Revision{Digest: "sha256:1", ObservationSeconds: 600}, ObservedSeconds: 150, ObservedTime: &metav1.MicroTime{Time: w.Now.Add(-40 * time.Second)}}
	st.Previous = &v1alpha1.PreviousStatus{Unhealthy: "check smoke fails"}
	st.Checks = []v1alpha1.CheckStatus{{Name: "errors", Digest: "sha256:1", Time: metav1.NewTime(w.Now.Add(-3 * time.Minute))}}
	st.RolledBack = &v1alpha1.RolledBackStatus{UndoDeadline: &metav1.Time{Time: w.Now.Add(time.Hour)}}
	st.History = []v1alpha1.HistoryEntry{{Reason: v1alpha1.SwitchUndo, AskedBy: "erin"}}
	page := httptest.NewRecorder()
	v := &visit{Site: &Site{}, w: page, person: w.Person}
	if err := v.showRelease(w, "", ""); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"observed 150 of 600 seconds, as of 40s ago", "3 minutes ago", "check smoke fails", "a person can undo the rollback", "rollback undone by erin"} {
		if !strings.Contains(page.Body.String(), want) {
			t.Errorf("the page lacks %q:\n%s", want, page.Body)
		}
	}
}
