// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"bytes"
	"io"
	"iter"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"k8s.io/client-go/rest"

	"github.com/countersign/countersign/test/framework"
)

// DenialLog finds requests of the operator and the webhook that the API server has denied, usually for a missing permission.
type DenialLog struct {
	cluster *framework.Cluster

	mu      sync.Mutex
	offsets map[string]int64 // of the first unread line, by file
}

// ExpectNone reports each denial since the previous call. On a shared control plane, another test can have caused it.
func (l *DenialLog) ExpectNone(t testing.TB) {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	for line := range l.unreadLines(t, l.cluster.Plane.AuditLog()) {
		isFromSelfTest := strings.Contains(line, `"impersonatedUser"`)
		isFromThisSuite := strings.Contains(line, rest.DefaultKubernetesUserAgent())
		if strings.Contains(line, `"code":403`) && !isFromSelfTest && !isFromThisSuite && !isCausedByTests(line) {
			t.Errorf("the audit log has a denied request: %s", line)
		}
	}
	for _, process := range []*framework.Process{l.cluster.Operator, l.cluster.Webhook} {
		for line := range l.unreadLines(t, process.Log) {
			if strings.Contains(line, "is forbidden") && !isCausedByTests(line) {
				t.Errorf("the %s's log has a denied request: %s", process.Name, line)
			}
		}
	}
}

// isCausedByTests recognizes denials because of a namespace that a test has deleted, or a policy or quota that it has added.
func isCausedByTests(denial string) bool {
	causes := []string{
		"because it is being terminated",
		"exceeded quota: no-more-services",
		"ValidatingAdmissionPolicy 'no-records-",
		"ValidatingAdmissionPolicy 'no-updates-",
		"ValidatingAdmissionPolicy 'allowed-registries'",
	}
	return slices.ContainsFunc(causes, func(cause string) bool { return strings.Contains(denial, cause) })
}

// unreadLines returns the complete lines that were appended to a file since the previous call.
func (l *DenialLog) unreadLines(t testing.TB, path string) iter.Seq[string] {
	t.Helper()
	file, err := os.Open(path)
	framework.Must(t, err)
	defer file.Close()
	_, err = file.Seek(l.offsets[path], io.SeekStart)
	framework.Must(t, err)
	unread, err := io.ReadAll(file)
	framework.Must(t, err)
	complete := unread[:bytes.LastIndexByte(unread, '\n')+1]
	l.offsets[path] += int64(len(complete))
	return strings.Lines(string(complete))
}
