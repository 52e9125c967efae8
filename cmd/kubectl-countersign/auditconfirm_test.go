// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/record"
)

func TestAuditExportConfirmsOnlyACompleteArchive(t *testing.T) {
	early, late := record.SegmentName(1, 6), record.SegmentName(7, 12)
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	read := func(name string) string {
		raw, err := os.ReadFile(filepath.Join(keptArchive, name))
		must(err)
		return string(raw)
	}
	lines := strings.Split(strings.TrimSpace(read(early)+read(late)), "\n")
	for name, c := range map[string]struct {
		flags    string
		files    map[string]string
		succeeds bool
		says     string
		want     record.Export
	}{
		"a confirmation": {
			flags: "--confirm", succeeds: true, says: "may now delete the records up to 12",
			want: record.Export{First: 1, Last: 12, Head: record.Hash([]byte(lines[11]))},
		},
		"an ordinary export": {succeeds: true, says: "Added 12 records"},
		"a lost file":        {flags: "--confirm", files: map[string]string{late: read(late)}, says: "the cluster has older records"},
		"a damaged file": {
			flags: "--confirm", files: map[string]string{early: strings.Replace(read(early), "shop", "blog", 1)}, says: "damaged",
		},
		"another namespace": {flags: "--confirm --system-namespace other", says: "not confirmed: namespace other has no ConfigMap"},
		"a bucket":          {flags: "--confirm --bucket BUCKET", says: "--confirm is for an export from the cluster"},
	} {
		t.Run(name, func(t *testing.T) {
			confirmation := &corev1.ConfigMap{}
			confirmation.Namespace, confirmation.Name = "countersign-system", record.ExportConfigMap
			objects := []client.Object{confirmation}
			for i, line := range lines {
				o := &v1alpha2.AuditRecord{Data: record.Pack([]byte(line))}
				o.Name = v1alpha2.AuditRecordName(int64(i + 1))
				objects = append(objects, o)
			}
			dir := t.TempDir()
			for name, content := range c.files {
				must(os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
			}
			s := sit(t, objects)
			s.wants(t, nil, "audit export "+dir+" "+c.flags, c.succeeds, c.says)
			must(s.client.Get(t.Context(), client.ObjectKeyFromObject(confirmation), confirmation))
			if got := record.ParseExport(confirmation.Data); got != c.want {
				t.Errorf("confirmed is %+v, want %+v", got, c.want)
			}
		})
	}
}
