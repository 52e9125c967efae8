// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package session reads and writes Releases with one user's credentials. The plugin and the web UI both use
// it, so they read the same objects and write the same votes:
//
//	s, err := session.New(config, "shop")
//	world, err := s.World(ctx, "shop")
//	report := view.ReportOf(world)
//
// A user can approve several Releases in one batch. The package then writes an ordinary vote on each Release,
// so the operator needs no second kind of approval, and the person can withdraw each vote on its own.
package session

import (
	"context"
	"fmt"
	"sync"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/client/progress"
	"github.com/countersign/countersign/internal/client/view"
	"github.com/countersign/countersign/internal/server/access"
	"github.com/countersign/countersign/internal/server/parallel"
	"github.com/countersign/countersign/internal/workload/rulekinds"
)

// Session is a connection to a cluster.
type Session struct {
	Client client.WithWatch
	// Server is the URL of the API server.
	Server string
	// Namespace from the flags or the kubeconfig.
	Namespace string
	// ConfigBytes limits the memory for the stored revisions and ConfigMaps of one Release, and separately for its Services.
	// Zero means no limit.
	ConfigBytes int
	// SawOperator gets the operator's version from each Release that the session reads. It may be nil.
	SawOperator func(version string)
	// WhoAmI returns the user that the API server authenticated.
	WhoAmI func(context.Context) (*view.Person, error)
	// Discover asks the API server about itself.
	Discover func(context.Context) (view.Server, error)
	Now      func() time.Time

	// answers is nil unless the session shares them.
	answers *Answers
}

// Connect opens a session. Only commands that need a cluster call it, so that help works
// without one. The argument is a context of the kubeconfig, or empty for the one that the flags choose.
type Connect func(kubeContext string) (*Session, error)

// Scheme has the types that the plugin reads and writes.
var Scheme = sync.OnceValue(func() *runtime.Scheme {
	scheme := runtime.NewScheme()
	utilruntime.Must(clientgoscheme.AddToScheme(scheme))
	utilruntime.Must(v1alpha2.AddToScheme(scheme))
	return scheme
})

// newRESTMapper lists the resources that the plugin uses. Discovery would need extra requests on
// each run.
func newRESTMapper() meta.RESTMapper {
	group := v1alpha2.GroupVersion
	namespaced := []schema.GroupVersionKind{
		group.WithKind("Release"),
		appsv1.SchemeGroupVersion.WithKind("Deployment"),
		appsv1.SchemeGroupVersion.WithKind("StatefulSet"),
		corev1.SchemeGroupVersion.WithKind("Pod"),
		corev1.SchemeGroupVersion.WithKind("Event"),
		batchv1.SchemeGroupVersion.WithKind("CronJob"),
		batchv1.SchemeGroupVersion.WithKind("Job"),
		corev1.SchemeGroupVersion.WithKind("Service"),
		discoveryv1.SchemeGroupVersion.WithKind("EndpointSlice"),
		corev1.SchemeGroupVersion.WithKind("ConfigMap"),
		corev1.SchemeGroupVersion.WithKind("Secret"),
		corev1.SchemeGroupVersion.WithKind("PersistentVolumeClaim"),
		appsv1.SchemeGroupVersion.WithKind("ControllerRevision"),
		policyv1.SchemeGroupVersion.WithKind("PodDisruptionBudget"),
		rbacv1.SchemeGroupVersion.WithKind("Role"),
		rbacv1.SchemeGroupVersion.WithKind("RoleBinding"),
	}
	for _, kind := range rulekinds.Routes {
		namespaced = append(namespaced, schema.GroupVersionKind{Group: kind.Group, Version: kind.Version, Kind: kind.Name})
	}
	clusterScoped := []schema.GroupVersionKind{
		group.WithKind("ApprovalPolicy"),
		group.WithKind("CheckTemplate"),
		corev1.SchemeGroupVersion.WithKind("Namespace"),
		group.WithKind("AuditRecord"),
		rbacv1.SchemeGroupVersion.WithKind("ClusterRole"),
		rbacv1.SchemeGroupVersion.WithKind("ClusterRoleBinding"),
		admissionregistrationv1.SchemeGroupVersion.WithKind("ValidatingAdmissionPolicy"),
		authenticationv1.SchemeGroupVersion.WithKind("SelfSubjectReview"),
		authorizationv1.SchemeGroupVersion.WithKind("SelfSubjectAccessReview"),
	}

	mapper := meta.NewDefaultRESTMapper(nil)
	for _, kind := range namespaced {
		mapper.Add(kind, meta.RESTScopeNamespace)
	}
	for _, kind := range clusterScoped {
		mapper.Add(kind, meta.RESTScopeRoot)
	}
	// Add would guess the plural "releaseindexs".
	plural := group.WithResource("releaseindexes")
	singular := group.WithResource("releaseindex")
	mapper.AddSpecific(group.WithKind("ReleaseIndex"), plural, singular, meta.RESTScopeNamespace)
	return mapper
}

// FromFlags connects with the flags and the kubeconfig of kubectl. Warnings of the API
// server, for example that a vote cannot count yet, go to the error stream. The flags must not keep
// a persistent configuration.
func FromFlags(flags *genericclioptions.ConfigFlags, streams genericiooptions.IOStreams) Connect {
	return func(kubeContext string) (*Session, error) {
		if kubeContext != "" {
			*flags.Context = kubeContext
		}
		config, err := flags.ToRESTConfig()
		if err != nil {
			return nil, fmt.Errorf("no usable cluster configuration: %w\nList your contexts: kubectl config get-contexts", err)
		}
		namespace, _, err := flags.ToRawKubeConfigLoader().Namespace()
		if err != nil {
			return nil, fmt.Errorf("no usable namespace: %w\nSet the namespace with -n", err)
		}
		if kubeContext != "" && config.Timeout == 0 {
			config.Timeout = contextTimeout
		}
		writer := rest.NewWarningWriter(streams.ErrOut, rest.WarningWriterOptions{Deduplicate: true})
		config.WarningHandlerWithContext = warningFilter{writer}
		config.Wrap(progress.CountRequests)
		return New(config, namespace)
	}
}

// contextTimeout limits each request to one of several clusters, so that a silent cluster cannot stop a rollback in the others.
const contextTimeout = 15 * time.Second

// warningFilter leaves out the warnings of dry runs, because they say that the vote is stored. It also implements withoutWarnings.
type warningFilter struct{ rest.WarningHandler }

type noWarningsKey struct{}

// withoutWarnings is for the writes of Leave. Admission advises them to use a Release, which the user has just decided against.
func withoutWarnings(ctx context.Context) context.Context {
	return context.WithValue(ctx, noWarningsKey{}, true)
}

// HandleWarningHeaderWithContext prints the warning of a real request.
func (w warningFilter) HandleWarningHeaderWithContext(ctx context.Context, code int, agent, text string) {
	if ctx.Value(dryRunKey{}) == nil && ctx.Value(noWarningsKey{}) == nil {
		w.HandleWarningHeader(code, agent, text)
	}
}

// New opens a session without sending a request.
func New(config *rest.Config, namespace string) (*Session, error) {
	config = rest.CopyConfig(config)
	config.QPS = -1 // a person waits for each request, and the API server has its own limits
	c, err := client.NewWithWatch(config, client.Options{Scheme: Scheme(), Mapper: newRESTMapper()})
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", config.Host, err)
	}
	s := &Session{Client: c, Server: config.Host, Namespace: namespace, Now: time.Now}
	s.WhoAmI = s.identifyUser
	s.Discover = func(ctx context.Context) (view.Server, error) { return discover(ctx, config) }
	return s, nil
}

// In returns the same session for another namespace.
func (s Session) In(namespace string) *Session {
	s.Namespace = namespace
	return &s
}

// identifyUser returns the user that the API server authenticated.
func (s *Session) identifyUser(ctx context.Context) (*view.Person, error) {
	var self authenticationv1.SelfSubjectReview
	if err := s.Client.Create(ctx, &self); err != nil {
		return nil, s.Explain(err, "create", "selfsubjectreviews")
	}
	return &view.Person{User: self.Status.UserInfo.Username, Groups: self.Status.UserInfo.Groups, Extra: self.Status.UserInfo.Extra}, nil
}

func (s *Session) isAllowed(ctx context.Context, what authorizationv1.ResourceAttributes) (bool, error) {
	return askOnce(s, what, func() (bool, error) {
		review := &authorizationv1.SelfSubjectAccessReview{Spec: authorizationv1.SelfSubjectAccessReviewSpec{ResourceAttributes: &what}}
		err := s.Explain(s.Client.Create(ctx, review), "create", "selfsubjectaccessreviews")
		return review.Status.Allowed, err
	})
}

// isAllowedOnReleases reports whether RBAC allows the user a verb on the Releases in the namespace of the session.
func (s *Session) isAllowedOnReleases(ctx context.Context, verb string) (bool, error) {
	return s.isAllowed(ctx, authorizationv1.ResourceAttributes{
		Namespace: s.Namespace,
		Verb:      verb,
		Group:     v1alpha2.GroupVersion.Group,
		Resource:  "releases",
	})
}

// ReadRights adds the approval rules that RBAC allows the user. The webhook checks the same
// permissions when the user votes.
func (s *Session) ReadRights(ctx context.Context, w *view.World) error {
	if s.answers == nil {
		s = s.Sharing(&Answers{}) // each permitted rule asks whether the user is unrestricted
	}
	person := w.Person
	readRules := func() error {
		rules := approval.RulesByRBAC(w.Applicable())
		ask := access.Question(s.isAllowed)
		permits, err := parallel.Map(ObjectsAtOnce, rules, func(id string) (bool, error) { return ask.Permits(ctx, s.Namespace, id) })
		for i, id := range rules {
			if permits[i] {
				person.Permitted = append(person.Permitted, id)
			}
		}
		if err == nil && len(rules) > 0 && len(person.Permitted) == 0 {
			person.Unrestricted, err = ask.Unrestricted(ctx, s.Namespace)
		}
		return err
	}
	return parallel.Do(readRules, func() error {
		mayPatch, err := s.isAllowedOnReleases(ctx, "patch")
		person.ReadOnly = !mayPatch
		return err
	})
}
