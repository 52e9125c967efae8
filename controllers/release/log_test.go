// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package release_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/go-logr/logr/funcr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// logLine has the keys of a line in the debug log.
type logLine struct{ Msg, Verb, Object, Reason, Error string }

// reconcileAndLog reconciles once, and returns the log. verbosity is 1 for the debug level.
func (r *rig) reconcileAndLog(verbosity int) []logLine {
	r.Helper()
	var lines []logLine
	collect := func(text string) {
		var line logLine
		r.must(json.Unmarshal([]byte(text), &line))
		lines = append(lines, line)
	}
	ctx := log.IntoContext(r.Context(), funcr.NewJSON(collect, funcr.Options{Verbosity: verbosity}))
	_, err := r.Reconcile(ctx, reconcile.Request{NamespacedName: shop})
	r.must(err)
	return lines
}

func TestDebugLogNamesEachWriteWithItsReason(t *testing.T) {
	r := newRig(t, objects()...)
	var writes []string
	for _, line := range r.reconcileAndLog(1) {
		writes = append(writes, line.Verb+" "+line.Object)
		if line.Msg != "Wrote an object" || line.Reason == "" {
			t.Errorf("got the line %+v, want a write with its reason", line)
		}
	}
	r.wants("status shop", "sync 0", "patch Release shop", "patch Service shop", "create shop-blue", "report 1")
	want := []string{"patch Release/shop/status", "patch Release/shop", "patch Service/shop", "create Deployment/shop-blue"}
	if !slices.Equal(writes, want) {
		t.Errorf("the log has the writes %q, want %q", writes, want)
	}
}

func TestDebugLogNamesAWriteThatFailed(t *testing.T) {
	r := newRig(t, objects()...)
	r.refuse["create shop-blue"] = apierrors.NewBadRequest("not allowed")
	lines := r.reconcileAndLog(1)
	isTheFailure := func(line logLine) bool {
		return line.Msg == "A write failed" && line.Object == "Deployment/shop-blue" && strings.Contains(line.Error, "not allowed")
	}
	if !slices.ContainsFunc(lines, isTheFailure) {
		t.Errorf("got the log %+v, want the write that failed", lines)
	}
}

func TestDefaultLogHasNoWrites(t *testing.T) {
	if lines := newRig(t, objects()...).reconcileAndLog(0); len(lines) > 0 {
		t.Errorf("got the log %+v, want none", lines)
	}
}
