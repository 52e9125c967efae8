// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/test/framework"
)

// audit plays the auditor, who has the bucket and one hash, but no cluster.
func (a *auditStory) audit(ctx context.Context) error {
	var err error
	if a.s3, err = framework.StartS3(ctx, filepath.Join(a.dir, "bucket"), nil); err != nil {
		return err
	}
	a.Chapter("An auditor copies the records from the bucket, and reads them offline")
	_, err = a.offline(ctx, true, "export", "archive", "--bucket", a.s3.URL)
	if a.s3.Stop(); err != nil {
		return err
	}
	for _, args := range [][]string{
		{"list", "archive"}, {"show", "archive", "shop/shop", "2"}, {"list", "archive", "--kind", "emergencies"}, {"list", "archive", "--kind", "control"},
	} {
		if _, err := a.offline(ctx, true, append(args, "--head", a.head)...); err != nil {
			return err
		}
	}
	var result struct {
		Verification struct{ Records, Verified int }
	}
	text, err := a.offline(ctx, false, "list", "archive", "--head", a.head, "-o", "json")
	lines, readErr := linesOf(filepath.Join(a.dir, "archive"))
	if err := errors.Join(err, readErr, json.Unmarshal([]byte(text), &result)); err != nil {
		return err
	}
	found, tried, err := a.tamper(ctx, lines)
	if err == nil {
		a.Chapter("The lead asks what the approvals cost, and what they catch. With -o html, the report has charts")
		_, err = a.offline(ctx, true, "report", "archive", "--head", a.head)
	}
	verdict, v := "ok", result.Verification
	if err == nil && (found != tried || v.Verified != len(lines)) {
		err = errors.New("the demo failed: see the result line above")
	}
	if err != nil {
		verdict = "FAILED"
	}
	fmt.Printf("audit: %s records=%d verified=%d tampered_found=%d/%d\n", verdict, len(lines), v.Verified, found, tried)
	return err
}

// offline runs a command of kubectl countersign audit without a kubeconfig, and returns its output.
func (a *auditStory) offline(ctx context.Context, show bool, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, a.plugin, append([]string{"audit"}, args...)...)
	cmd.Dir, cmd.Env = a.dir, a.s3.Env
	out, err := cmd.CombinedOutput()
	if show {
		fmt.Printf("$ kubectl-countersign audit %s\n  %s\n", strings.Join(args, " "), strings.ReplaceAll(strings.TrimSpace(string(out)), "\n", "\n  "))
	}
	return string(out), err
}

// linesOf returns the records of an archive.
func linesOf(dir string) (lines [][]byte, err error) {
	files, err := filepath.Glob(filepath.Join(dir, "*.jsonl"))
	for _, file := range files {
		text, readErr := os.ReadFile(file)
		lines, err = append(lines, bytes.Split(bytes.TrimSpace(text), []byte("\n"))...), errors.Join(err, readErr)
	}
	return lines, err
}

// tamper changes copies of the archive, and counts those that the plugin refuses.
func (a *auditStory) tamper(ctx context.Context, lines [][]byte) (found, tried int, err error) {
	second := slices.IndexFunc(lines, func(line []byte) bool { return bytes.Contains(line, []byte("SHOP-2")) })
	emergency := slices.IndexFunc(lines, func(line []byte) bool { return bytes.Contains(line, []byte("INC-7")) })
	if second < 0 || emergency < 0 {
		return 0, 0, errors.New("the archive lacks version 2 or the break-glass")
	}
	changed := slices.Clone(lines)
	changed[second] = bytes.Replace(lines[second], []byte("SHOP-2"), []byte("SHOP-9"), 1)
	forged, head, err := forge(ctx, lines, second)
	if err != nil {
		return 0, 0, err
	}
	for i, try := range []struct {
		what, head string
		lines      [][]byte
	}{
		{"changes one byte of a ticket", a.head, changed},
		{"removes the record of version 2", a.head, slices.Delete(slices.Clone(lines), second, second+1)},
		{"cuts off the break-glass and all later records", a.head, lines[:emergency]},
		{"signs a vote with another key, computes all hashes again, and even supplies the head", head, forged},
	} {
		a.Chapter("Somebody " + try.what)
		dir := fmt.Sprint("tampered-", i+1)
		last, err := record.Parse(try.lines[len(try.lines)-1])
		if err := errors.Join(err, os.Mkdir(filepath.Join(a.dir, dir), 0o755)); err != nil {
			return found, tried, err
		}
		if err := os.WriteFile(filepath.Join(a.dir, dir, record.SegmentName(1, last.Number)), append(bytes.Join(try.lines, []byte("\n")), '\n'), 0o644); err != nil {
			return found, tried, err
		}
		out, err := a.offline(ctx, true, "list", dir, "--head", try.head)
		if exit := (*exec.ExitError)(nil); errors.As(err, &exit) && exit.ExitCode() == 1 && strings.Contains(out, "the archive is damaged") {
			found++
		}
		tried++
	}
	return found, tried, nil
}

// forge replaces an approver in one record, with a receipt that is valid for the forger's key. The result is an intact chain.
func forge(ctx context.Context, lines [][]byte, at int) (forged [][]byte, head string, err error) {
	forged, head = slices.Clone(lines[:at]), record.Hash(lines[at-1])
	for i, line := range lines[at:] {
		r, err := record.Parse(line)
		if err == nil && i == 0 {
			err = forgeSeat(ctx, r)
		}
		if err != nil {
			return nil, "", err
		}
		r.Previous = head
		if line, err = r.Line(); err != nil {
			return nil, "", err
		}
		forged, head = append(forged, line), record.Hash(line)
	}
	return forged, head, nil
}

func forgeSeat(ctx context.Context, r *record.Record) error {
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		return err
	}
	e := r.Switch.Evidence
	seat := &e.Seats[0]
	seat.User = "erin@example.com"
	envelope, err := receipt.NewSigner(private).Sign(ctx, receipt.Vote, receipt.Statement{
		Cluster: r.Cluster, Namespace: r.Release.Namespace, Name: r.Release.Name, UID: r.Release.UID, Slot: "erin",
		Digest: r.Switch.To, Decision: receipt.Approve, User: seat.User, At: seat.Time, Nonce: "forged",
	})
	seat.Receipt, e.Keys = receipt.Format(seat.User, r.Switch.To, envelope), append(e.Keys, receipt.NewKey(public, "a", time.Now()))
	return err
}
