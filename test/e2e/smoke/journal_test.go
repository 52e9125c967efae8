// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package smoke

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/countersign/countersign/test/framework"
)

// The demo application reports one of these roles when it starts.
const (
	roleWeb       = "web"
	roleWorker    = "work"
	roleCronJob   = "report"
	roleMigration = "migrate"
)

// roleApproval marks the moment before a version's last approval. The test reports it to the journal, because its own clock
// can differ from the cluster's.
const roleApproval = "approval"

// journal is a Pod to which each container of an application reports before it does anything else. Its log shows what
// really ran, independently of the operator.
type journal struct {
	pod  *corev1.Pod
	pods corev1client.PodInterface
}

type journalEntry struct {
	time               time.Time
	role, version, pod string
}

func startJournal(t *testing.T) *journal {
	t.Helper()
	pod := startStandalonePod(t, "v1")
	core, err := corev1client.NewForConfig(cluster(t).Config(t, framework.Admin))
	framework.Must(t, err)
	return &journal{pod: pod, pods: core.Pods(pod.Namespace)}
}

func (j *journal) address() string {
	return net.JoinHostPort(j.pod.Status.PodIP, strconv.Itoa(framework.AppPort))
}

func (j *journal) recordApproval(t *testing.T, version string) {
	t.Helper()
	cluster(t).Post(t, "/started?role="+roleApproval+"&version="+version, *j.pod)
}

func (j *journal) entries(t *testing.T) (entries []journalEntry) {
	t.Helper()
	log, err := j.pods.GetLogs(j.pod.Name, &corev1.PodLogOptions{}).DoRaw(t.Context())
	framework.Must(t, err)
	for line := range strings.Lines(string(log)) {
		if !strings.HasPrefix(line, "started ") {
			continue
		}
		var entry journalEntry
		var timestamp string
		_, err := fmt.Sscanf(line, "started %s %q %q %q", &timestamp, &entry.role, &entry.version, &entry.pod)
		if err == nil {
			entry.time, err = time.Parse(time.RFC3339Nano, timestamp)
		}
		if err != nil {
			t.Fatalf("parse the journal line %q: %v", line, err)
		}
		entries = append(entries, entry)
	}
	return entries
}

func (j *journal) countStarts(t *testing.T, role, version string) (count int) {
	t.Helper()
	for _, entry := range j.entries(t) {
		if entry.role == role && entry.version == version {
			count++
		}
	}
	return count
}

// awaitStarts waits until a role has started at least this often with a version.
func (j *journal) awaitStarts(t *testing.T, role, version string, want int) {
	t.Helper()
	framework.Eventually(t, fmt.Sprintf("role %s starts with %s", role, version), func() error {
		if count := j.countStarts(t, role, version); count < want {
			return fmt.Errorf("it has started %d times, want %d", count, want)
		}
		return nil
	})
}

func (j *journal) awaitNextStart(t *testing.T, role, version string) {
	t.Helper()
	j.awaitStarts(t, role, version, j.countStarts(t, role, version)+1)
}

// checkStartOrder returns an error for each container that started too early. Nothing of a version may start before its
// approval, and workers and CronJobs also wait for its promotion. Each of migratedVersions runs one migration first.
func checkStartOrder(entries []journalEntry, promotions map[string]time.Time, migratedVersions ...string) error {
	var errs []error
	var migrations []string
	approved := map[string]bool{}
	for _, entry := range entries {
		switch entry.role {
		case roleApproval:
			approved[entry.version] = true
			continue
		case roleMigration:
			migrations = append(migrations, entry.version)
		}
		startedBefore := func(event string) {
			errs = append(errs, fmt.Errorf("%s (role %s) started before the %s of %s", entry.pod, entry.role, event, entry.version))
		}
		if !approved[entry.version] {
			startedBefore("approval")
		}
		if slices.Contains(migratedVersions, entry.version) && !slices.Contains(migrations, entry.version) {
			startedBefore("migration")
		}
		promotion, wasPromoted := promotions[entry.version]
		needsPromotion := entry.role == roleWorker || entry.role == roleCronJob
		if needsPromotion && (!wasPromoted || entry.time.Before(promotion)) {
			startedBefore("promotion")
		}
	}
	if !slices.Equal(migrations, migratedVersions) {
		errs = append(errs, fmt.Errorf("migrations ran for %v, want %v", migrations, migratedVersions))
	}
	return errors.Join(errs...)
}

func TestCheckStartOrder(t *testing.T) {
	// The entries are one second apart, and the promotion precedes the fourth.
	promotions := map[string]time.Time{"v2": time.Unix(3, 0)}
	tests := []struct {
		name    string
		roles   []string
		wantErr string
	}{
		{"correct order", []string{roleApproval, roleMigration, roleWeb, roleWorker, roleCronJob}, ""},
		{"unapproved migration", []string{roleMigration, roleApproval}, "before the approval"},
		{"early web server", []string{roleApproval, roleWeb, roleMigration}, "before the migration"},
		{"early worker", []string{roleApproval, roleMigration, roleWorker}, "before the promotion"},
		{"early CronJob", []string{roleApproval, roleMigration, roleCronJob}, "before the promotion"},
		{"repeated migration", []string{roleApproval, roleMigration, roleMigration}, "migrations ran for [v2 v2]"},
		{"empty journal", nil, "migrations ran for []"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			var entries []journalEntry
			for i, role := range test.roles {
				entries = append(entries, journalEntry{time: time.Unix(int64(i), 0), role: role, version: "v2"})
			}
			err := checkStartOrder(entries, promotions, "v2")
			if test.wantErr == "" {
				framework.Must(t, err)
				return
			}
			framework.ExpectDenied(t, "the journal", err, test.wantErr)
		})
	}
}
