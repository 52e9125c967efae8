// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package users

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/test/framework"
)

// tool is what differs between Countersign and Argo Rollouts.
type tool struct {
	name string
	// kind names its templates in manifests.yaml.
	kind string
	// atGate and stable are values of status.phase, and says is the field of the status that explains the phase.
	atGate, stable, says string
	// gatesFirst is true if the first version needs a promotion too.
	gatesFirst bool
	// lease names the Pod of the leader.
	lease client.ObjectKey
	// approver is the person who calls promote.
	approver string
	promote  func(context.Context, client.Client, *unstructured.Unstructured) error
}

var countersign = tool{
	name: "Countersign", kind: "Release", gatesFirst: true, approver: "alice",
	lease:  client.ObjectKey{Namespace: framework.Namespace, Name: framework.Lease},
	atGate: string(v1alpha1.PhaseAwaitingApproval), stable: string(v1alpha1.PhaseStable), says: "waitingFor",
	promote: func(ctx context.Context, c client.Client, o *unstructured.Unstructured) error {
		vote := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:%q}}}`, v1alpha1.VotePrefix+"alice", status(o, "candidate", "digest"))
		return c.Patch(ctx, o, client.RawPatch(types.MergePatchType, vote))
	},
}

var rollouts = tool{
	name: "Argo Rollouts", kind: "Rollout", approver: "dev",
	lease:  client.ObjectKey{Namespace: "argo-rollouts", Name: "argo-rollouts-controller-lock"},
	atGate: "Paused", stable: "Healthy", says: "message",
	// This is the request of `kubectl argo rollouts promote`.
	promote: func(ctx context.Context, c client.Client, o *unstructured.Unstructured) error {
		return c.Status().Patch(ctx, o, client.RawPatch(types.MergePatchType, []byte(`{"status":{"pauseConditions":null}}`)))
	},
}

func status(o *unstructured.Unstructured, path ...string) string {
	value, _, _ := unstructured.NestedString(o.Object, append([]string{"status"}, path...)...)
	return value
}
