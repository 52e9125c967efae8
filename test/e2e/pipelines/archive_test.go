// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package pipelines

import (
	"bytes"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/test/framework"
)

// auditCommand returns the command that reads an archive, whose chain must contain the hash head.
func auditCommand(t *testing.T, subcommand, archive, head string, args ...string) framework.Command {
	return pluginCommand(t, archive, append([]string{"audit", subcommand, archive, "--head", head}, args...)...)
}

func testUnmodifiedArchive(t *testing.T, archive, head string) {
	for _, command := range []framework.Command{
		auditCommand(t, "list", archive, head),
		auditCommand(t, "list", archive, head, "--kind", "emergencies"),
		auditCommand(t, "list", archive, head, "--kind", "control"),
		auditCommand(t, "show", archive, head, "shop/shop", "2"),
		auditCommand(t, "report", archive, head),
	} {
		t.Log(framework.ExecWithoutCluster(t, command))
	}

	var list struct{ Verification struct{ Verified int } }
	output := framework.ExecWithoutCluster(t, auditCommand(t, "list", archive, head, "-o", "json"))
	framework.Must(t, json.Unmarshal([]byte(output), &list))
	records := readRecords(t, archive)
	if list.Verification.Verified != len(records) {
		t.Errorf("%d of %d records are verified", list.Verification.Verified, len(records))
	}
}

func testTamperedArchives(t *testing.T, archive, head string) {
	records := readRecords(t, archive)
	promotion := slices.IndexFunc(records, func(line []byte) bool { return bytes.Contains(line, []byte("SHOP-2")) })
	breakGlass := slices.IndexFunc(records, func(line []byte) bool { return bytes.Contains(line, []byte("INC-7")) })
	if promotion < 0 || breakGlass < 0 {
		t.Fatal("the archive lacks version 2 or the break-glass")
	}
	changed := slices.Clone(records)
	changed[promotion] = bytes.Replace(records[promotion], []byte("SHOP-2"), []byte("SHOP-9"), 1)
	forged, forgedHead := forgeChain(t, records, promotion)

	for _, c := range []struct {
		name, head string
		records    [][]byte
	}{
		{"changed-ticket", head, changed},
		{"removed-record", head, slices.Delete(slices.Clone(records), promotion, promotion+1)},
		{"truncated-before-break-glass", head, records[:breakGlass]},
		{"forged-approval-and-head", forgedHead, forged},
	} {
		t.Run(c.name, func(t *testing.T) {
			last, err := record.Parse(c.records[len(c.records)-1])
			framework.Must(t, err)
			tampered := t.TempDir()
			writeFile(t, filepath.Join(tampered, record.SegmentName(1, last.Number)), string(bytes.Join(c.records, []byte("\n")))+"\n")

			_, err = framework.TryExecWithoutCluster(t, auditCommand(t, "list", tampered, c.head))
			exit, hasExited := errors.AsType[*exec.ExitError](err)
			if !hasExited || exit.ExitCode() != 1 || !strings.Contains(err.Error(), "the archive is damaged") {
				t.Errorf("want exit code 1 for a damaged archive, got: %v", err)
			}
		})
	}
}

// readRecords returns the lines of all segments of an archive.
func readRecords(t *testing.T, archive string) (records [][]byte) {
	segments, err := filepath.Glob(filepath.Join(archive, "*.jsonl"))
	framework.Must(t, err)
	for _, segment := range segments {
		content, err := os.ReadFile(segment)
		framework.Must(t, err)
		records = append(records, bytes.Split(bytes.TrimSpace(content), []byte("\n"))...)
	}
	return records
}

// forgeChain forges an approval in one record, and recomputes all later hashes. The result is an intact chain.
func forgeChain(t *testing.T, records [][]byte, index int) (forged [][]byte, head string) {
	forged = slices.Clone(records[:index])
	head = record.Hash(records[index-1])
	for i, original := range records[index:] {
		r, err := record.Parse(original)
		framework.Must(t, err)
		if i == 0 {
			forgeApproval(t, r)
		}
		r.Previous = head
		line, err := r.Line()
		framework.Must(t, err)
		forged = append(forged, line)
		head = record.Hash(line)
	}
	return forged, head
}

// forgeApproval replaces an approver, with a signature that is valid for the forger's key.
func forgeApproval(t *testing.T, r *record.Record) {
	public, private, err := ed25519.GenerateKey(nil)
	framework.Must(t, err)
	evidence := r.Switch.Evidence
	counted := &evidence.Approvals[0]
	counted.User = "erin@example.com"
	envelope, err := receipt.NewSigner(private).Sign(t.Context(), receipt.Vote, receipt.Statement{
		Cluster: r.Cluster, Namespace: r.Release.Namespace, Name: r.Release.Name, UID: r.Release.UID, Suffix: "erin",
		Digest: r.Switch.To, Decision: receipt.Approve, User: counted.User, At: counted.Time, Nonce: "forged",
	})
	framework.Must(t, err)
	counted.Receipt = receipt.Format(counted.User, r.Switch.To, envelope)
	evidence.Keys = append(evidence.Keys, receipt.NewKey(public, "a", time.Now()))
}
