// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package databases

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// TestPostgreSQL releases a database while a client writes to it. Every acknowledged row has to survive, and only approved templates and
// settings may start. A text such as "v1 4MB pgdata" has the image, the setting work_mem and the data directory of a server.
func TestPostgreSQL(t *testing.T) {
	t.Parallel()
	t.Run("light", func(t *testing.T) {
		t.Parallel()
		l := installLedger(t, "team-ledger")
		l.onboard(t, "countersign=true")
		l.operate(t)
		l.leaveAndUpgrade(t)
	})
	t.Run("regulated", func(t *testing.T) {
		t.Parallel()
		l := installLedger(t, "prod-ledger")
		l.approvers = []string{framework.QA, framework.Security, "quinn"}

		// These are the steps of docs/getting-started/regulated.md. The policy gets no exception for the database.
		l.Kubectl(t, framework.Admin, "apply", "-f", "config/samples/policies/regulated.yaml")
		t.Cleanup(func() { l.Kubectl(t, framework.Admin, "delete", "approvalpolicy", "regulated") })
		until := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
		l.patchRegulated(t, fmt.Sprintf("{adoptions: [{namespace: %s, until: %q}]}", l.Namespace, until))
		l.onboard(t, "countersign=true,checkTemplate=healthy,observationSeconds=60")
		l.patchRegulated(t, "{adoptions: null}")

		l.operate(t)

		l.patchRegulated(t, "{unmanagedWorkloads: {action: Report}}")
		l.awaitUnmanagedPodsAllowed(t)
		l.leaveAndUpgrade(t)
	})
}

// The previous frontend uses the same database, so its check fails too, and it cannot recover before the rollback.
func TestADatabaseThatCannotStartIsRolledBackImmediately(t *testing.T) {
	framework.RequireRoot(t)
	t.Parallel()
	l := installLedger(t, "team-setting")
	l.onboard(t, "countersign=true,checkedRoute=/server,observationSeconds=30")

	l.step(t, "ship a setting that PostgreSQL rejects")
	l.propose(t, "workMem=lots")
	l.approve(t)
	approved := time.Now()
	if cause := l.AwaitRolledBack(t).Status.Switch.Message; !strings.Contains(cause, "postgres-0") || strings.Contains(cause, "uncertain") {
		t.Errorf("the cause of the rollback is %q, want only the database", cause)
	}
	t.Logf("the rollback came %s after the approval", time.Since(approved).Round(time.Second))

	l.checkedStarts["postgres-0"] += len(slices.DeleteFunc(l.newStarts(t, "postgres-0"), func(start string) bool {
		return !strings.Contains(start, "lots")
	}))
	l.expectServer(t, "v1 4MB pgdata")
}

// ledger is the chart testdata/ledger with its client.
type ledger struct {
	*chart
	frontend *corev1.Service

	mu           sync.Mutex
	acknowledged []int
	failedWrites int
}

func installLedger(t *testing.T, namespace string) *ledger {
	t.Helper()
	l := &ledger{chart: installChart(t, namespace, "ledger", "postgres", 1), frontend: &corev1.Service{}}
	framework.Must(t, l.Client(t, framework.Admin).Get(framework.Context(), l.Key(), l.frontend))
	framework.Eventually(t, "the frontend creates its table", func() error {
		_, err := l.TryRequest(t, http.MethodPost, l.frontend, "/schema")
		return err
	})

	var writer sync.WaitGroup
	writer.Go(func() { l.write(t.Context(), t) })
	t.Cleanup(writer.Wait)
	l.expectServer(t, "v1 4MB pgdata")
	return l
}

func (l *ledger) onboard(t *testing.T, values string) {
	l.step(t, "onboard")
	l.AwaitGoverned(t)
	l.propose(t, values)
	l.approve(t)
	l.expectServer(t, "v1 4MB pgdata")
	l.awaitStable(t)
}

func (l *ledger) operate(t *testing.T) {
	l.step(t, "change a setting")
	l.propose(t, "workMem=8MB")
	l.kubectl(t, "delete", "pod", "postgres-0")
	l.expectServer(t, "v1 4MB pgdata")
	l.approve(t)
	l.expectServer(t, "v1 8MB pgdata")
	l.awaitStable(t)

	l.step(t, "change the image")
	l.propose(t, "tag=v2")
	l.approve(t)
	l.expectServer(t, "v2 8MB pgdata")
	l.awaitStable(t)

	l.step(t, "ship a broken version")
	l.propose(t, "tag="+broken)
	l.approve(t)
	l.AwaitCondition(t, v1alpha2.ConditionStalled, v1alpha2.ReasonIrreversible)
	if got := l.newStarts(t, "postgres-0"); !slices.Equal(got, []string{"broken 8MB pgdata"}) {
		t.Fatalf("the database has started %q, want only the broken version until somebody confirms the rollback", got)
	}

	l.step(t, "roll back")
	const warnsOfDowntime = "Warning: Causes downtime: the only Pod of StatefulSet postgres restarts"
	_, err := l.TryExec(t, l.plugin(t, framework.Developer, "rollback"))
	framework.ExpectDenied(t, "a rollback after a new image has started on the data", err, "--irreversible")
	if said := l.Exec(t, l.plugin(t, framework.Developer, "rollback", "--irreversible")); !strings.Contains(said, warnsOfDowntime) {
		t.Errorf("a rollback from a script says %q, want %q in it", said, warnsOfDowntime)
	}
	l.expectServer(t, "broken 8MB pgdata", "v2 8MB pgdata")

	l.step(t, "scale to zero and back, while a template with an empty database awaits approval")
	l.propose(t, "tag=v2,dataDir=empty")
	l.kubectl(t, "scale", "statefulset", "postgres", "--replicas=0")
	l.kubectl(t, "wait", "pod", "postgres-0", "--for=delete", timeoutFlag)
	l.kubectl(t, "wait", "statefulset", "postgres", "--for=jsonpath={.status.replicas}=0", timeoutFlag)
	l.kubectl(t, "scale", "statefulset", "postgres", "--replicas=1")
	l.expectServer(t, "v2 8MB pgdata")

	l.step(t, "kill the operator during an update")
	l.propose(t, "dataDir=pgdata,workMem=16MB")
	l.approveAndKillOperator(t)
	l.expectServer(t, "v2 16MB pgdata")
	l.awaitStable(t)
}

func (l *ledger) leaveAndUpgrade(t *testing.T) {
	l.step(t, "leave")
	l.leave(t, "v2 16MB pgdata")
	l.helm(t, "upgrade", "--reuse-values", "--set", "countersign=false,tag=v3", "--wait", timeoutFlag)
	l.expectServer(t, "v3 16MB pgdata")
}

func (l *ledger) patchRegulated(t *testing.T, spec string) {
	t.Helper()
	l.Kubectl(t, framework.Admin, "patch", "approvalpolicy", "regulated", "--type=merge", "-p", "spec: "+spec)
}

func (l *ledger) awaitUnmanagedPodsAllowed(t *testing.T) {
	t.Helper()
	framework.Eventually(t, "the changed policy applies", func() error {
		rules := l.Kubectl(t, framework.Admin, "get", "releaseindex", v1alpha2.IndexName, "-n", l.Namespace, "-o=jsonpath={.denyRules}")
		if rules != "" {
			return fmt.Errorf("it still has %s", rules)
		}
		return nil
	})
}

// write inserts five rows a second, and remembers those that the frontend acknowledges.
func (l *ledger) write(ctx context.Context, t *testing.T) {
	for id := 0; ; id++ {
		_, err := l.TryRequest(t, http.MethodPost, l.frontend, fmt.Sprint("/rows/", id))
		l.mu.Lock()
		if err == nil {
			l.acknowledged = append(l.acknowledged, id)
		} else {
			l.failedWrites++
		}
		l.mu.Unlock()
		select {
		case <-ctx.Done():
			return
		case <-time.After(200 * time.Millisecond):
		}
	}
}

func (l *ledger) writes() (acknowledged []int, failed int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.acknowledged), l.failedWrites
}

// expectServer checks which servers have started since the last call. The last one has to accept writes, and have all acknowledged rows.
func (l *ledger) expectServer(t *testing.T, starts ...string) {
	t.Helper()
	l.expectStarts(t, starts...)
	before, _ := l.writes()
	framework.Eventually(t, "the database accepts a write", func() error {
		if now, _ := l.writes(); len(now) == len(before) {
			_, err := l.TryRequest(t, http.MethodGet, l.frontend, "/rows")
			return errors.Join(errors.New("none was acknowledged"), err)
		}
		return nil
	})
	if got, want := l.query(t, "/server"), starts[len(starts)-1]; got != want {
		t.Fatalf("the database answers as %q, want %q", got, want)
	}

	acknowledged, failed := l.writes()
	var stored []int
	framework.Must(t, json.Unmarshal([]byte(l.query(t, "/rows")), &stored))
	if lost := sets.New(acknowledged...).Delete(stored...); lost.Len() > 0 {
		t.Fatalf("the database has lost %d of %d acknowledged rows: %v", lost.Len(), len(acknowledged), sets.List(lost))
	}
	t.Logf("the database has all %d acknowledged rows; %d writes have failed", len(acknowledged), failed)
}

func (l *ledger) query(t *testing.T, path string) (answer string) {
	t.Helper()
	framework.Eventually(t, "the frontend answers "+path, func() (err error) {
		answer, err = l.TryRequest(t, http.MethodGet, l.frontend, path)
		return err
	})
	return answer
}
