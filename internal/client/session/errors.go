// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package session

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/text/wording"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
)

// forbiddenUser finds the user in an RBAC denial.
var forbiddenUser = regexp.MustCompile(`User "([^"]+)" cannot`)

// The web UI has its own advice for these errors.
var (
	ErrNotFound  = errors.New("not found")
	ErrLogin     = errors.New("the API server does not accept your credentials")
	ErrNoWebhook = errors.New("the webhook does not respond, so no user can change Releases")
)

// roleFor returns the ClusterRole that allows a verb on a resource.
func roleFor(verb, resource string) string {
	switch {
	case resource == "releases" && verb == "patch":
		return "countersign-release-approver"
	case resource == "releases" || resource == "approvalpolicies":
		return "countersign-release-viewer"
	}
	return "view"
}

// Explain adds the next step to an error of the API server.
func (s *Session) Explain(err error, verb, resource string) error {
	if err == nil {
		return nil
	}
	switch message := err.Error(); {
	case IsUninstalled(err):
		return errors.New("Countersign is not installed on this cluster\n" +
			"Install it, or choose another cluster: kubectl config get-contexts")
	case apierrors.IsUnauthorized(err) || strings.Contains(message, "getting credentials"):
		return fmt.Errorf("%w\nLog in again, then check your user: kubectl auth whoami\nDetails: %w", ErrLogin, err)
	case apierrors.IsForbidden(err) && isAdmissionDenial(message):
		return err
	case apierrors.IsForbidden(err):
		return s.explainMissingRole(err, verb, resource)
	case strings.Contains(message, "failed calling webhook"):
		return fmt.Errorf("%w\nRollbacks still work, also with kubectl countersign rollback\n"+
			"Ask the platform team to restore the webhook (docs/operations/recovery.md)\nDetails: %w", ErrNoWebhook, err)
	case apierrors.IsConflict(err):
		return fmt.Errorf("another user or controller changed the object at the same time\nRun the command again\nDetails: %w", err)
	}
	var status apierrors.APIStatus
	if !errors.As(err, &status) {
		return fmt.Errorf("cannot reach the API server: %w\nCheck the connection: kubectl cluster-info", err)
	}
	return err
}

// explainMissingRole adds the command that allows a request which RBAC has denied.
func (s *Session) explainMissingRole(err error, verb, resource string) error {
	user := "YOU"
	if found := forbiddenUser.FindStringSubmatch(err.Error()); found != nil {
		user = found[1]
	}
	return fmt.Errorf("you are not allowed to %s %s in namespace %s\n"+
		"Ask an administrator to run: %s\nDetails: %w",
		verb, resource, s.Namespace, approval.BindRoleCommand(s.Namespace, roleFor(verb, resource), user), err)
}

// isAdmissionDenial reports whether an admission policy or webhook denied the request. Its message already
// contains the next step.
func isAdmissionDenial(message string) bool {
	return strings.Contains(message, "denied the request") || strings.Contains(message, "denied request")
}

// IsUninstalled reports whether the API server does not have the resource type.
func IsUninstalled(err error) bool {
	if meta.IsNoMatchError(err) {
		return true
	}
	return apierrors.IsNotFound(err) && strings.Contains(err.Error(), "the server could not find the requested resource")
}

// releaseNotFoundError returns the error for a Release that does not exist. It lists the others,
// because most wrong names are typing errors.
func (s *Session) releaseNotFoundError(ctx context.Context, name string) error {
	const shown = 8
	names, _ := s.Names(ctx) // the list is only a hint
	if len(names) == 0 {
		return fmt.Errorf("Release %s %w in namespace %s\nSearch all namespaces: kubectl get releases -A", name, ErrNotFound, s.Namespace)
	}
	return fmt.Errorf("Release %s %w in namespace %s\n"+
		"Releases in this namespace: %s", name, ErrNotFound, s.Namespace, wording.Few(names, shown))
}
