// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"runtime"
	"strings"
	"time"

	"github.com/countersign/countersign/hack/cluster/load"
	"github.com/countersign/countersign/test/demo/story"
	"github.com/countersign/countersign/test/e2e/faults/soak"
	"github.com/countersign/countersign/test/framework"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// conclude evaluates the run, prints the results, and returns an error if the run failed. The times
// of votes and switches come from the API server's audit log.
func (s *soaker) conclude(ctx context.Context, records map[soak.Kind][]load.Record) error {
	ctx = context.WithoutCancel(ctx)
	switches, err := s.switches()
	verdict := soak.Judge(soak.Run{Records: records, Switches: switches, Sick: s.sick})
	err = errors.Join(err, s.wantsSamePods(), verdict.Problems())
	if s.options.timed {
		err = errors.Join(err, verdict.Slow(soakPeriod))
	}
	if s.Err() != nil {
		fmt.Fprintf(s.out, "\n# End of the operator's log:\n%s\n",
			framework.Output(ctx, s.cluster, ".", "logs", "deployment/"+framework.Account, "-n", framework.Namespace, "--tail=40", "--all-pods"))
	}
	fmt.Fprintf(s.out, "\n# %s\n", machine())
	verdict.Print(s.out, soakPeriod)
	var failures []time.Time
	for _, f := range verdict.Failures[:min(len(verdict.Failures), printedFailures)] {
		failures = append(failures, f.Request.At)
	}
	s.endpoints.print(s.out, failures)
	promotions, rollbacks := int(s.promotions.Load()), int(s.rollbacks.Load())
	if promotions != s.options.promotions || rollbacks != s.options.rollbacks {
		err = errors.Join(err, fmt.Errorf("only %d of %d promotions and %d of %d rollbacks happened", promotions, s.options.promotions, rollbacks, s.options.rollbacks))
	}
	word := "ok"
	if err != nil || s.Err() != nil {
		word = "FAILED"
	}
	fmt.Fprintf(s.out, "soak: %s %s promotions=%d rollbacks=%d seconds=%.0f\n", word, verdict.Line(), promotions, rollbacks, time.Since(s.started).Seconds())
	return err
}

// machine describes the CPUs and the load of this machine, because the results depend on them.
func machine() string {
	average, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		average = []byte("unknown")
	}
	return fmt.Sprintf("%d CPUs, load average %s", runtime.NumCPU(), strings.TrimSpace(string(average)))
}

// switches returns the last switch before the traffic and all switches under traffic, from the
// audit log. It returns an error if their number is not the expected one, together with the
// switches that it could match.
func (s *soaker) switches() (out []soak.Switch, err error) {
	all, err := story.Requests(s.cluster.AuditLog())
	if err != nil {
		return nil, err
	}
	var before, writes []story.Request
	for _, r := range all {
		switch {
		case !s.writesService(r):
		case r.Received.Before(s.underWay):
			before = append(before, r)
		default:
			writes = append(writes, r)
		}
	}
	if len(before) == 0 {
		return nil, errors.New("the audit log has no write of the Service before the traffic")
	}
	if len(writes) != len(s.moves)-1 {
		err = fmt.Errorf("the audit log has %d writes of the Service under traffic, want %d", len(writes), len(s.moves)-1)
	}
	writes = append(before[len(before)-1:], writes...)
	for i, m := range s.moves[:min(len(s.moves), len(writes))] {
		w := writes[i]
		sw := soak.Switch{Epoch: int64(i + 1), Rollback: m.rollback, To: m.to, Received: w.Received, Written: w.Done}
		if m.rollback {
			sw.Asked = s.sick[s.moves[i-1].to]
		} else {
			var voteErr error
			sw.Asked, voteErr = story.LastVote(all, []string{"alice@example.com", "bob@example.com"}, s.Release.Namespace, s.Release.Name, w.Done)
			err = errors.Join(err, voteErr)
		}
		out = append(out, sw)
	}
	return out, err
}

func (s *soaker) writesService(r story.Request) bool {
	return r.User == framework.User && r.Verb == "patch" && r.Resource == "services" && r.Subresource == "" && !r.Disowns &&
		r.Namespace == s.Release.Namespace && r.Name == s.Release.Name && r.Code == http.StatusOK
}

// operatorPods returns the number of restarts of each Pod of the operator and the webhook.
func (s *soaker) operatorPods() (map[types.UID]int32, error) {
	var pods corev1.PodList
	if err := s.Client.List(context.WithoutCancel(s.ctx), &pods, client.InNamespace(framework.Namespace)); err != nil {
		return nil, err
	}
	restarts := map[types.UID]int32{}
	for i := range pods.Items {
		if pods.Items[i].DeletionTimestamp != nil {
			continue // a Pod of an earlier rollout
		}
		for j := range pods.Items[i].Status.ContainerStatuses {
			restarts[pods.Items[i].UID] += pods.Items[i].Status.ContainerStatuses[j].RestartCount
		}
	}
	return restarts, nil
}

// wantsSamePods returns an error if a Pod of the operator or the webhook was restarted or replaced.
func (s *soaker) wantsSamePods() error {
	now, err := s.operatorPods()
	if err != nil {
		return err
	}
	for uid, restarts := range s.pods {
		if again, there := now[uid]; !there || again != restarts {
			return fmt.Errorf("a Pod of the operator or of the webhook was restarted or replaced; run again with --keep and read its log")
		}
	}
	return nil
}
