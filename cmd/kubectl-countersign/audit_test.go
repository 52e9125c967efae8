// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/cmd/kubectl-countersign/command"
	"github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/internal/client/session"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const keptArchive = "../../internal/client/archive/testdata/v1"

// offline runs a command without a cluster.
func offline(args string) (string, error) {
	var out strings.Builder
	root := command.New(genericiooptions.IOStreams{Out: &out, ErrOut: &out}, command.Terminal{}, func(string) (*session.Session, error) {
		return nil, errors.New("no kubeconfig")
	})
	genericclioptions.NewConfigFlags(false).AddFlags(root.PersistentFlags())
	root.SetArgs(strings.Fields(strings.Replace(args, "DIR", keptArchive, 1)))
	err := root.Execute()
	return out.String(), err
}

func TestAuditReadsWithoutACluster(t *testing.T) {
	table, err := offline("audit list DIR")
	if err != nil {
		t.Fatal(err)
	}
	compare(t, "audit.list.txt", table)
	for args, want := range map[string]string{
		"audit list DIR --from 2027-03-02 --to 2027-03-03 -o csv":                      "New versions: 1. Rollbacks: 1. Emergencies: 0",
		"audit list DIR -n sh* --kind emergencies":                                     "Emergencies: 1",
		"audit list DIR --release api --kind emergencies":                              "Emergencies: 1",
		"audit list DIR -n shop --from 2027-03-02T00:00:00Z --to 2027-03-02T00:00:01Z": "New versions: 0.",
		"audit report DIR -n sh* --release shop/a*":                                    "Releases in sh* (Release shop/a*)",
		"audit show DIR shop/api 2 -n sh*":                                             "Add invoices",
		"audit list DIR --kind emergencies -o html":                                    "<h1>Emergency changes</h1>",
		"audit show DIR shop/api 2":                                                    "Add invoices",
		"audit show DIR 2":                                                             "Policy production",
	} {
		if out, err := offline(args); err != nil || !strings.Contains(out, want) {
			t.Errorf("%s: got %v, want %q in:\n%s", args, err, want, out)
		}
	}
	for args, want := range map[string]string{
		"audit list DIR --head " + record.Hash(nil):        "damaged at record 12",
		"audit list DIR --head abc":                        "64 lower-case hex digits",
		"audit list DIR --from yesterday":                  "is not a date",
		"audit list DIR --from 2027-03-02 --to 2027-03-01": "--to is before --from",
		"audit list DIR --kind some":                       "unknown kind",
		"audit list DIR -o yaml":                           "unknown output format",
		"audit list testdata":                              "has no records",
		"audit list missing":                               "no such file",
		"audit show DIR shop/apx 2":                        "Its Releases: shop/api",
		"audit show DIR shop/api 2 --from 2028-01-01":      "no event with epoch 2",
		"audit show DIR api 2":                             "Usage:",
		"audit show DIR shop/api 9":                        "no event with epoch 9",
	} {
		if _, err := offline(args); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", args, err, want)
		}
	}
}

func TestEachAuditCommandRejectsAnUnknownName(t *testing.T) {
	for _, command := range []string{"list DIR", "list DIR -o json", "report DIR", "show DIR 2"} {
		for flags, want := range map[string]string{
			"-n blog":                  "no namespace that matches \"blog\"\nIts namespaces: shop",
			"-n shop,team-*":           `no namespace that matches "team-*"`,
			"-n [":                     `no namespace that matches "["`,
			"--release web":            "no Release that matches \"web\"\nIts Releases: shop/api",
			"--release api,blog/api":   `no Release that matches "blog/api"`,
			"-n shop --release shop/x": "Its Releases in shop: shop/api",
		} {
			out, err := offline("audit " + command + " " + flags)
			if out != "" || err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s %s: got %v, want %q and no output:\n%s", command, flags, err, want, out)
			}
		}
	}
}

func TestAuditExportAddsWhatTheArchiveLacks(t *testing.T) {
	lines := []string{""}
	for _, name := range []string{record.SegmentName(1, 6), record.SegmentName(7, 12)} {
		raw, err := os.ReadFile(filepath.Join(keptArchive, name))
		if err != nil {
			t.Fatal(err)
		}
		lines = append(lines, strings.Split(strings.TrimSpace(string(raw)), "\n")...)
	}
	dir := filepath.Join(t.TempDir(), "archive")
	export := func(first, last int, succeeds bool, says ...string) {
		t.Helper()
		var objects []client.Object
		for number := first; number <= last; number++ {
			o := &v1alpha2.AuditRecord{Data: record.Pack([]byte(lines[number]))}
			o.Name = v1alpha2.AuditRecordName(int64(number))
			objects = append(objects, o)
		}
		sit(t, objects).wants(t, nil, "audit export "+dir, succeeds, says...)
	}
	export(1, 0, false, "the cluster has no records")
	export(1, 4, true, "Added 4 records", "Head: "+record.Hash([]byte(lines[4])))
	export(1, 4, true, "Added 0 records")
	export(7, 9, false, "no longer has records 5 to 6")
	export(1, 3, false, "chain ends at record 3")
	export(5, 9, true, "Added 5 records", "records 1 to 9")
	lines[9] += " "
	export(8, 12, false, "does not continue record 9")
	lines[12] = strings.Replace(lines[12], `"type":"Deletion"`, `"type":"Review"`, 1)
	export(10, 12, false, "damaged at record 12")
	for _, args := range []string{"audit list " + dir, "audit show " + dir + " 3"} {
		if out, err := offline(args); err == nil || !strings.Contains(out, "DAMAGED: only 11 of 12") {
			t.Errorf("%s: got %v:\n%s", args, err, out)
		}
	}
}
