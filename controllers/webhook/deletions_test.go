// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"strings"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	appsv1 "k8s.io/api/apps/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/receipt"
)

func TestTheDeletionOfASource(t *testing.T) {
	const user = "system:serviceaccount:ci:deploy"
	const recorded, none = "map[u1:[" + user + "]]", "map[]"
	for name, tc := range map[string]struct {
		source            string
		dryRun, isUnbound bool
		isInvented        bool
		deletionTimestamp *metav1.Time
		want, warning     string
	}{
		"an optional workload":       {source: "api", want: recorded, warning: "Deployment api keeps running until"},
		"before its promotion":       {source: "admin", want: recorded},
		"the role is not bound":      {source: "admin", isUnbound: true, want: none},
		"sec/991 an invented review": {source: "admin", isInvented: true, want: none},
		"a dry run":                  {source: "api", dryRun: true, want: none, warning: "Deployment api keeps running until"},
		"it terminates already":      {source: "admin", deletionTimestamp: new(metav1.Now()), want: none},
		"a required workload":        {source: "shop", want: none, warning: "Deployment shop keep running, because Release shop still names it"},
		"the name of a CronJob":      {source: "report", want: none},
		"it is no longer listed":     {source: "former", want: none},
	} {
		t.Run(name, func(t *testing.T) {
			rel := &v1alpha2.Release{}
			rel.ObjectMeta = metav1.ObjectMeta{Namespace: "prod", Name: "shop", UID: "r1", Annotations: map[string]string{"team": "shop"}}
			rel.Spec.Workloads = []v1alpha2.WorkloadRef{
				{Name: "shop"}, {Name: "api", Optional: true}, {Name: "admin", Optional: true}, {Name: "report", Kind: "CronJob", Optional: true},
			}
			rel.Status.Active = &v1alpha2.ActiveStatus{}
			rel.Status.Active.Sources = []v1alpha2.Source{{ConfigRef: v1alpha2.ConfigRef{Kind: v1alpha2.Deployment, Name: "api"}}}
			scheme := runtime.NewScheme()
			if err := v1alpha2.AddToScheme(scheme); err != nil {
				t.Fatal(err)
			}
			review := func(_ context.Context, _ client.WithWatch, o client.Object, _ ...client.CreateOption) error {
				o.(*authorizationv1.SelfSubjectAccessReview).Status.Allowed = !tc.isUnbound
				return nil
			}
			cluster := fake.NewClientBuilder().WithScheme(scheme).WithObjects(rel).WithInterceptorFuncs(interceptor.Funcs{Create: review}).Build()
			signer := receipt.NewSigner(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
			w := &Webhook{Live: cluster, Writer: cluster, Signer: signer, Verifier: receipt.NewVerifier(signer.Public()), Cluster: "c1"}

			// Like a request for a collection, it has no name.
			req := admission.Request{AdmissionRequest: admissionv1.AdmissionRequest{Namespace: "prod", DryRun: &tc.dryRun}}
			req.Kind.Kind = "Deployment"
			req.UserInfo.Username = user
			req.OldObject.Raw = encoded(t, &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{
				Name: tc.source, UID: "u1", DeletionTimestamp: tc.deletionTimestamp, Labels: map[string]string{v1alpha2.TemplateOfLabel: "shop"},
			}})
			ctx := fromAPIServer(t)
			if tc.isInvented {
				ctx = t.Context()
			}
			response := w.handleDeletion(ctx, req)

			warning := strings.Join(response.Warnings, "\n")
			if !response.Allowed || !strings.Contains(warning, tc.warning) || (warning == "") != (tc.warning == "") {
				t.Errorf("allowed is %t with the warning %q, want the warning %q", response.Allowed, warning, tc.warning)
			}
			if err := cluster.Get(t.Context(), client.ObjectKeyFromObject(rel), rel); err != nil {
				t.Fatal(err)
			}
			if got := fmt.Sprint(receipt.DeletionsOf(rel, "c1", w.Verifier).UsersByUID()); got != tc.want {
				t.Errorf("the receipt has %s, want %s", got, tc.want)
			}
		})
	}
}
