// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package webhook implements the admission webhooks for Releases, for ApprovalPolicies and for the objects
// that Releases use. A stored object does not show who wrote it. Only admission sees the user of a request,
// so the webhook signs who approved, rejected or changed something. For example, when a user runs
//
//	kubectl annotate release shop countersign.dev/approve="sha256:..."
//
// the webhook checks whether this user can approve the candidate. If so, it adds a signature to the Release. If
// not, it denies the request and says what to do instead. Start with Webhook.stepsFor, which lists the steps
// for a write to a Release.
//
// No decision of the webhook depends on an earlier request, and it does not decide on promotions. The operator verifies the
// signatures and counts the votes again before it promotes a candidate.
//
// The ValidatingAdmissionPolicies in config/policy repeat the rules that must hold without the webhook, so an
// attacker would have to bypass both. The webhook can read ApprovalPolicies, so it gives the better messages.
//
// The webhook also changes a few objects that a chart owns. For example, it suspends a CronJob in
// spec.workloads. If the operator wrote that field, the next server-side apply of the chart would report a
// conflict.
// See https://kubernetes.io/docs/reference/using-api/server-side-apply/
package webhook

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"gomodules.xyz/jsonpatch/v2"
	admissionv1 "k8s.io/api/admission/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/approval/identity"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/server/access"
	"github.com/countersign/countersign/internal/server/scope"
)

// Path is the URL path of the webhook for Releases.
const Path = "/mutate-countersign-dev-v1alpha2-release"

// Webhook reviews writes to Releases and signs approvals and rejections.
type Webhook struct {
	// Reader reads the ApprovalPolicies and CheckTemplates.
	Reader client.Reader
	// Live reads from the API server, without a cache.
	Live client.Reader
	// DryRun creates Deployments and CronJobs in the namespace of the self-test, as a dry run. Optional.
	DryRun client.Writer
	// Writer stores the receipts of deletions.
	Writer client.Writer
	// Signer signs the receipts.
	Signer *receipt.Signer
	// Verifier verifies receipts, including those that older keys signed.
	Verifier *receipt.Verifier
	// Logins are the accepted proofs of personal authentication. Without any, no user can approve or reject.
	Logins identity.Logins
	// People says which users are people.
	People identity.Rule
	// Cluster is the ID of the cluster. Each receipt has it.
	Cluster string
	// Now returns the time.
	Now func() time.Time
	// Lease names the Lease of the operator, which shows whether the operator runs. It is in the namespace of the installation.
	Lease client.ObjectKey
	// OperatorUser is the username of the operator, which can neither change the revision nor vote.
	OperatorUser string
	// WebURL is the base URL of the web UI. Optional.
	WebURL string
	// Scope has the watched namespaces. Defaults to all.
	Scope scope.Scope
	// ConfigKey returns the key for hashes of Secrets.
	ConfigKey func(context.Context) ([]byte, error)
	// Access asks what RBAC allows a user. If it is nil, RBAC allows nothing. SetupWithManager sets a default.
	Access Permitter
}

// SetupWithManager adds all webhooks of this package to the manager's webhook server.
func (w *Webhook) SetupWithManager(mgr manager.Manager) error {
	if w.Access == nil {
		authorizer, err := access.ForManager(mgr)
		if err != nil {
			return err
		}
		w.Access = authorizer
	}

	helm := helmSignaler{services: mgr.GetClient().Status(), now: w.Now}
	config := &ConfigWebhook{
		Signer:       w.Signer,
		Logins:       w.Logins,
		Cluster:      w.Cluster,
		Reader:       w.Reader,
		Key:          w.ConfigKey,
		OperatorUser: w.OperatorUser,
		Now:          w.Now,
		live:         w.Live,
		people:       w.People,
		helm:         helm,
		changes:      w.signUnapprovedChange,
	}
	deployments := &DeploymentWebhook{
		Live:         w.Live,
		Reader:       w.Reader,
		Signer:       w.Signer,
		Logins:       w.Logins,
		Cluster:      w.Cluster,
		OperatorUser: w.OperatorUser,
		Now:          w.Now,
		people:       w.People,
		helm:         helm,
	}
	restarts := &RestartWebhook{Reader: w.Reader, People: w.People, Now: w.Now}
	services := ServiceWebhook{ConfigWebhook: config, Live: w.Live}
	policies := &PolicyWebhook{
		Reader:    w.Reader,
		Live:      w.Live,
		Writer:    w.Writer,
		Namespace: w.Lease.Namespace,
		Now:       w.Now,
		Signer:    w.Signer,
		Verifier:  w.Verifier,
		Logins:    w.Logins,
		Cluster:   w.Cluster,
	}

	register := func(path string, limits limiter, handler admission.Handler) {
		reviews := endpoint{path: path, handler: handler, operator: w.OperatorUser, logins: w.Logins}
		mgr.GetWebhookServer().Register(path, limits.limit(reviews))
	}
	// Releases have a separate limiter, because their review waits for dry runs that can call these webhooks.
	others := newLimiter(0, maxLargeRequests)
	register(ConfigPath, others.withOwnSmall(2), config)
	register(RestartPath, others.withOwnSmall(2), restarts)
	register(BackupPath, others.withOwnSmall(2), admission.HandlerFunc(w.handleBackup))
	register(ServicePath, others.withOwnSmall(4), services)
	register(DeploymentPath, others.withOwnSmall(2), deployments)
	register(UnmanagedWorkloadsPath, others.withOwnSmall(2), admission.HandlerFunc(w.handleUnmanagedWorkload))
	register(JobPath, others.withOwnSmall(2), admission.HandlerFunc(w.HandleJob))
	register(FirstPodsPath, others.withOwnSmall(2), admission.HandlerFunc(w.handleFirstPods))
	register(CheckTemplatePath, others.withOwnSmall(2), admission.HandlerFunc(handleCheckTemplate))
	register(PinPath, others.withOwnSmall(2), admission.HandlerFunc(handlePinPod))
	register(BudgetPath, others.withOwnSmall(2), admission.HandlerFunc(HandleBudget))
	register(PaddingPath, others.withOwnSmall(2), admission.HandlerFunc(denyPadding))
	register(ChangePath, others.withOwnSmall(8), admission.HandlerFunc(w.HandleChange))
	register(DeletionPath, others.withOwnSmall(2), admission.HandlerFunc(w.handleDeletion))

	shared := newLimiter(maxSmallRequests, maxLargeRequests)
	register(Path, shared, w)
	register(PolicyPath, shared, policies)
	return nil
}

// Handle reviews one request.
func (w *Webhook) Handle(ctx context.Context, req admission.Request) admission.Response {
	response, reason := w.reviewRelease(ctx, req)
	countDecision(releaseHandler, req, response, reason)
	if !response.Allowed {
		logDenial(ctx, req, reason)
	}
	return response
}

// logDenial logs a denial with the previous status of the Release.
func logDenial(ctx context.Context, req admission.Request, reason string) {
	var stored struct {
		Status v1alpha2.ReleaseStatus `json:"status"`
	}
	_ = json.Unmarshal(req.OldObject.Raw, &stored) // a request that creates the Release has no old object
	rel := v1alpha2.Release{Namespace: req.Namespace, Name: req.Name, Status: stored.Status}
	log.FromContext(ctx).WithValues(rel.LogValues()...).Info("Denied a write", "user", req.UserInfo.Username, "reason", reason)
}

// reviewRelease returns the response to a request, and a reason for the log and the metrics.
func (w *Webhook) reviewRelease(ctx context.Context, req admission.Request) (admission.Response, string) {
	isWrite := req.Operation == admissionv1.Create || req.Operation == admissionv1.Update
	if !isWrite || req.SubResource != "" {
		return admission.Allowed(""), ""
	}

	var removals []jsonpatch.Operation
	r, err := newRequest(req)
	if err == nil {
		r, removals, err = withoutSupersededEntry(r)
	}
	if err != nil {
		return responseForError(err, http.StatusBadRequest, "Malformed")
	}
	r.logins = w.Logins
	r.people = w.People
	if r.isSelfTest(v1alpha2.ProbeUser) { // only the admission policies may deny its requests
		return admission.Allowed(""), "Probe"
	}

	if err := w.checkScope(r); err != nil {
		return responseForError(err, http.StatusForbidden, "Error")
	}
	sentAnnotations := r.new.Annotations
	steps, err := w.stepsFor(ctx, r)
	if err != nil {
		return responseForError(err, http.StatusInternalServerError, "Error")
	}
	for _, step := range steps {
		if err := step(ctx, r); err != nil {
			return responseForError(err, http.StatusInternalServerError, "Error")
		}
	}

	operations := slices.Concat(
		removals,
		patchAnnotations(sentAnnotations, r.annotations),
		w.ensureFinalizer(r),
		defaultReplicas(r),
		labelReferences(r),
		disownHookEntries(r),
		rebaseManifest(req, r.old, r.new),
	)
	return admission.Patched("", operations...).WithWarnings(r.warnings...), ""
}

// checkScope denies new Releases and new specs in a namespace in which nothing would act on them. Metadata can still change, so that
// the operator and the garbage collector can remove their finalizers.
func (w *Webhook) checkScope(r *request) error {
	if w.Scope.Has(r.new.Namespace) || (!r.isCreate() && equality.Semantic.DeepEqual(r.old.Spec, r.new.Spec)) {
		return nil
	}
	return deny("NamespaceNotWatched", "You cannot apply Release %s, because %s.", r.new.Name, w.Scope.Explain(r.new.Namespace))
}

// A reviewStep can deny a request, add warnings to it, and change request.annotations.
type reviewStep func(context.Context, *request) error

// concurrently joins steps with required reads. One after another, they would exceed the timeout on a slow cluster.
// The result is the first error in the order of the steps. At most one of them may change the request.
func concurrently(steps ...reviewStep) reviewStep {
	return func(ctx context.Context, r *request) error {
		ctx, cancel := forRequiredReads(ctx)
		defer cancel()
		errs := make([]error, len(steps))
		var running sync.WaitGroup
		for i, step := range steps {
			running.Go(func() {
				defer func() { // controller-runtime recovers only in its own goroutine
					if cause := recover(); cause != nil {
						errs[i] = fmt.Errorf("panic: %v", cause)
					}
				}()
				errs[i] = step(ctx, r)
			})
		}
		running.Wait()
		return cmp.Or(errs...)
	}
}

// stepsFor lists the steps that review a write to a Release, in their order.
func (w *Webhook) stepsFor(ctx context.Context, r *request) ([]reviewStep, error) {
	isFromBackup, err := w.restoresRelease(ctx, r)
	if err != nil {
		return nil, err
	}
	if isFromBackup { // the operator checks the requirements before a candidate starts
		return []reviewStep{w.checkSpec, concurrently(w.checkRights, w.checkReleaseCount), w.restoreRelease}, nil
	}
	return []reviewStep{
		// Which statement does the user make?
		w.requireDeliberateAct,
		expandShorthand,
		recognizeSignedVote,

		// May this user write this spec?
		w.checkSpec,
		concurrently(w.checkRights, w.checkTakeovers, w.checkReleaseCount, w.checkRename, w.checkReplacement, w.limitRestores),

		// Sign or protect the annotations of Countersign.
		w.signStatement,
		w.keepComments,
		w.admitCommands,
		w.updateAuthors,
		w.confirmRestore,
		w.denyRevertedEdit,

		// Can the new revision run?
		w.checkRequirements,
		w.checkTemplate,
		w.checkWorkloads,
		w.checkLimits,
		w.checkStrategy,
		w.checkJobContainers,
		w.checkHooks,

		deferOwnReplicas,
		w.compareServices,
		w.warnOfKeptServices,
		w.warnOfSync,
		w.warnOfDeniedCronJobs,
		w.warnOfDeniedFormerWorkloads,
		w.warnIfSpecIsNotServing,
		w.addLink,
	}, nil
}

// argoLink is the annotation that Argo CD shows as a link beside an object.
const argoLink = "link.argocd.argoproj.io/external-link"

// addLink links a new revision to its web page. It keeps a link from the manifest, because Argo CD would report a difference.
func (w *Webhook) addLink(_ context.Context, r *request) error {
	if _, has := r.annotations[argoLink]; !has && r.revisionChanged && w.WebURL != "" {
		r.annotations[argoLink] = r.new.PageURL(w.WebURL)
	}
	return nil
}

// isSelfTest reports whether the request is a dry run of the self-test, sent as this user.
func (r *request) isSelfTest(user string) bool {
	return r.user == user && r.new.Namespace == v1alpha2.ProbeNamespace && isDryRun(r.req)
}

// policiesFor returns the policies that apply to the Release.
func (w *Webhook) policiesFor(ctx context.Context, r *request) ([]approval.Policy, error) {
	return policiesOf(ctx, w.Reader, r.new.Namespace)
}

// policiesOf returns the policies that cover a namespace.
func policiesOf(ctx context.Context, cache client.Reader, namespace string) ([]approval.Policy, error) {
	var list v1alpha2.ApprovalPolicyList
	if err := cache.List(ctx, &list, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("list ApprovalPolicies: %w", err)
	}
	return approval.Applicable(list.Items, namespace), nil
}

// denial is an error that denies a request with a message for the user.
type denial struct {
	// reason is a single word for the log and the metrics.
	reason  string
	message string
}

func (r *denial) Error() string { return r.message }

func deny(reason, format string, args ...any) error {
	return &denial{reason: reason, message: fmt.Sprintf(format, args...)}
}

// responseForError responds to a failed request, and returns the reason for the log and the metrics. A denial has a reason of its
// own, so code and reason apply only to other errors.
func responseForError(err error, code int32, reason string) (admission.Response, string) {
	if denied, ok := errors.AsType[*denial](err); ok {
		return admission.Denied(denied.message), denied.reason
	}
	if isTransient(err) {
		return retryLater(fmt.Sprintf("The API server responds too slowly to review this change: %v.", err)), "Timeout"
	}
	return admission.Errored(code, err), reason
}
