// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package jsonsize_test

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/server/memsize"
	"github.com/countersign/countersign/internal/server/memsize/memsizetest"
	"github.com/countersign/countersign/internal/text/jsonsize"
	"github.com/countersign/countersign/internal/workload/hook"
)

func list(item string, count int) string { return "[" + strings.Repeat(item+",", count-1) + item + "]" }

func TestEstimateCoversTheDecodedSize(t *testing.T) {
	for _, item := range []string{`{}`, `0`, `null`, `""`, `"\\"`, `"\":"`, `[]`, `{"a":{"a":{"a":{}}}}`} {
		data := []byte(list(item, 1000))
		var containers []corev1.Container
		_ = json.Unmarshal(data, &containers) // it allocates the items despite a type error
		if estimate := jsonsize.Of(data); estimate < memsize.Of(containers) {
			t.Errorf("%s: the estimate is %d, and the containers need %d", item, estimate, memsize.Of(containers))
		}
		memsizetest.ExpectAtMost(t, uint64(jsonsize.Of(data)), func() { _ = json.Unmarshal(data, new(any)) })
	}
}

func TestLargeOrdinaryDataIsDecoded(t *testing.T) {
	for name, data := range map[string]string{
		"JSON in a string": `"` + list(`{\"a\":0}`, 100_000) + `"`,
		"scan results":     list(`{"id":"CVE-2026-12345","severity":"low","fixed":true}`, 19_000),
		"time series":      list(`[1767225600,"0.25"]`, 50_000),
	} {
		if err := jsonsize.Unmarshal([]byte(data), new(any), jsonsize.ObjectLimit); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestForgedObjectsAreNotDecoded(t *testing.T) {
	data := []byte(`{"spec":{"template":{"spec":{"containers":` + list("0", 250_000) + `}}}}`)
	for name, decode := range map[string]func() (any, error){
		"sec/972 ControllerRevision": func() (any, error) { return revision.Decode(data) },
		"sec/972 stored hook":        func() (any, error) { return hook.ReadJob(&corev1.Secret{Data: map[string][]byte{"Job": data}}) },
	} {
		t.Run(name, func(t *testing.T) {
			memsizetest.ExpectAtMost(t, 64<<10, func() {
				if _, err := decode(); !errors.Is(err, jsonsize.ErrTooLarge) {
					t.Errorf("got %v, want ErrTooLarge", err)
				}
			})
		})
	}
}
