// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"context"
	"crypto/ed25519"
	"encoding/json"
	"fmt"
	"strings"

	jsonpatch "github.com/evanphx/json-patch/v5"
	admissionv1 "k8s.io/api/admission/v1"
	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrladmission "sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/webhook"
	"github.com/countersign/countersign/internal/approval/identity"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/server/access"
)

// admitter runs the real admission webhook for Releases, with a key that the operator trusts.
type admitter struct {
	signer   *receipt.Signer
	handler  *webhook.Webhook
	requests int
	// down is true while the webhook does not answer. The API server then refuses all changes.
	down bool
}

// keyFrom returns the same key for the same seed.
func keyFrom(seed string) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed([]byte(strings.Repeat(seed, ed25519.SeedSize))[:ed25519.SeedSize])
}

// never is an interceptor without faults, for the webhook's reads.
type never struct{}

func (never) cached(string)            {}
func (never) read(string) error        { return nil }
func (never) beforeWrite(string) error { return nil }
func (never) afterWrite(string) error  { return nil }

// rights stands in for RBAC: everybody may update everything, and nobody approves by a role.
type rights struct{}

func (rights) Permits(context.Context, access.Person, string, string) (bool, error) {
	return false, nil
}
func (rights) Unrestricted(context.Context, access.Person, string) (bool, error) { return false, nil }
func (rights) May(context.Context, access.Person, authorizationv1.ResourceAttributes) (bool, error) {
	return true, nil
}

func newAdmitter(s *sim) admitter {
	signer := receipt.NewSigner(keyFrom("k"))
	reader := &modelClient{actor: "webhook", server: s.server, faults: never{}}
	return admitter{signer: signer, handler: &webhook.Webhook{
		Reader: reader, Live: reader,
		Signer: signer, Verifier: receipt.NewVerifier(signer.Public()), Logins: identity.Logins{identity.CredentialID: "JTI="}, Cluster: clusterID, Now: s.now, OperatorUser: operatorPrefix + "1", Access: rights{},
	}}
}

// user is a person or program that sends requests.
type user struct {
	name   string
	groups []string
	// impersonated users have no credential ID, as with kubectl --as.
	impersonated bool
}

func (u user) info() authenticationv1.UserInfo {
	info := authenticationv1.UserInfo{Username: u.name, Groups: u.groups}
	if !u.impersonated {
		info.Extra = map[string]authenticationv1.ExtraValue{
			identity.CredentialID: {"JTI=" + u.name},
		}
	}
	return info
}

// edit changes the Release as a user does: through admission. It returns the error of a refused
// change.
func (s *sim) edit(u user, change func(*v1alpha2.Release)) error {
	have := s.release()
	if have == nil {
		return notFound(s.releaseKey())
	}
	next := have.DeepCopy()
	next.Spec = editable(next.Spec)
	change(next)
	next.Spec = s.storable(next.Spec)
	s.dropRecreate(u, &next.Spec)
	admitted, err := s.admitRelease(u, have, next)
	if err == nil {
		_, err = s.server.update(u.name, admitted)
	}
	if err != nil {
		s.logf("the change of %s is refused: %v", u.name, err)
		next = have
	}
	s.applySources(u, &next.Spec)
	return err
}

// create creates the Release through admission.
func (s *sim) create(u user, rel *v1alpha2.Release) error {
	rel.Spec = s.storable(rel.Spec)
	s.dropRecreate(u, &rel.Spec)
	admitted, err := s.admitRelease(u, nil, rel)
	if err != nil {
		return err
	}
	if _, err = s.server.create(u.name, admitted); err == nil {
		s.applySources(u, &rel.Spec)
	}
	return err
}

// admitRelease returns the Release as the webhook changed it.
func (s *sim) admitRelease(u user, before, after *v1alpha2.Release) (client.Object, error) {
	if s.down {
		return nil, apierrors.NewInternalError(fmt.Errorf("failed calling webhook"))
	}
	s.requests++
	if writesReservedLabelBesideWorkloads(before, after) {
		return nil, apierrors.NewForbidden(kindRelease.resource(), releaseName, fmt.Errorf("the template has a label of the operator"))
	}
	req := admissionRequest(s, u, before, after)
	req.UID = types.UID(fmt.Sprintf("request-%d", s.requests))
	req.Options.Raw = []byte(`{"fieldManager":"kubectl-annotate"}`)
	if u.name == argocd.name {
		req.Options.Raw = []byte(`{"fieldManager":"argocd-controller"}`)
	}
	response := s.handler.Handle(context.Background(), req)
	if !response.Allowed {
		return nil, apierrors.NewForbidden(kindRelease.resource(), releaseName, fmt.Errorf("%s", response.Result.Message))
	}
	return decodeAs(kindRelease, s.patched(req.Object.Raw, response))
}

// The webhook ignores spec.template beside spec.workloads. The simulated people write only valid templates there, because
// applySources copies that template to a Deployment.
func writesReservedLabelBesideWorkloads(before, after *v1alpha2.Release) bool {
	if len(after.Spec.Workloads) == 0 || after.Spec.Template.Labels[v1alpha2.ColorLabel] == "" {
		return false
	}
	return before == nil || contentOf(before.Spec) != contentOf(after.Spec)
}

// admissionRequest returns what a webhook receives for a write of a user. before is nil for a new object.
func admissionRequest[T interface {
	client.Object
	comparable
}](s *sim, u user, before, after T) ctrladmission.Request {
	raw, err := json.Marshal(after)
	s.must(err)
	req := ctrladmission.Request{AdmissionRequest: admissionv1.AdmissionRequest{
		Namespace: namespace, Name: after.GetName(), Operation: admissionv1.Create, UserInfo: u.info(), Object: runtime.RawExtension{Raw: raw},
	}}
	if none := *new(T); before != none {
		req.Operation = admissionv1.Update
		req.OldObject.Raw, err = json.Marshal(before)
		s.must(err)
	}
	return req
}

// admitObject returns an object as a real webhook changed it. before is nil for a new object.
func (s *sim) admitObject(handle ctrladmission.HandlerFunc, u user, before, after client.Object) client.Object {
	req := admissionRequest(s, u, before, after)
	req.Kind.Kind = kindOf(after).String()
	req.Options.Raw = []byte(`{"fieldManager":"helm"}`)
	response := handle(context.Background(), req)
	if !response.Allowed {
		s.violate("liveness", "the webhook refuses %s: %s", keyOf(after), response.Result.Message)
	}
	admitted, err := decodeAs(kindOf(after), s.patched(req.Object.Raw, response))
	s.must(err)
	return admitted
}

// configWebhook returns the real webhook that signs who changes an object.
func (s *sim) configWebhook(cannotSign bool) *webhook.ConfigWebhook {
	return &webhook.ConfigWebhook{
		Reader:  s.webhookCache(cannotSign),
		Signer:  s.signer,
		Logins:  s.handler.Logins,
		Cluster: clusterID,
		Key:     func(context.Context) ([]byte, error) { return configHashKey, nil },
	}
}

// webhookCache returns the reader of the webhook. If that reader fails, the webhook admits an object without a receipt. It also
// fails while there is no ReleaseIndex, for which the webhook would wait in real time.
func (s *sim) webhookCache(fails bool) client.Reader {
	if fails || s.server.get(indexKey) == nil {
		return &modelClient{actor: "webhook", server: s.server, faults: unreadable{}}
	}
	return s.handler.Reader
}

// unreadable is an interceptor whose reads fail.
type unreadable struct{ never }

func (unreadable) read(string) error { return errServer }

func (s *sim) patched(raw []byte, response ctrladmission.Response) []byte {
	if len(response.Patches) == 0 {
		return raw
	}
	operations, err := json.Marshal(response.Patches)
	s.must(err)
	patch, err := jsonpatch.DecodePatch(operations)
	s.must(err)
	raw, err = patch.Apply(raw)
	s.must(err)
	return raw
}
