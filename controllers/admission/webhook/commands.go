// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"fmt"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	coordinationv1 "k8s.io/api/coordination/v1"
)

// command is an order that people give with an annotation, such as a rollback. The value of the
// annotation names the revision that it applies to.
type command struct {
	key string
	// subject returns the value that is valid now. If there is none, whyNot says why and what to
	// do instead.
	subject func(*v1alpha1.Release) (value, whyNot string)
	// also reports whether another value is valid, too. form describes these values. Both are
	// optional.
	also func(rel *v1alpha1.Release, value string) bool
	form string
}

// personalCommands says what the commands do that only people can give. Policy requests-name-their-sender also
// requires the right to delete the Release for the second one.
var personalCommands = map[string]string{v1alpha1.UndoAnnotation: "undo a rollback", v1alpha1.LeaveAnnotation: "end the protection of an application"}

const oneStep = "Only a rollback by one step needs no approval. Older revisions must pass the gate again, or need break-glass."

func (w *Webhook) commands() []command {
	return []command{
		{key: v1alpha1.RollbackAnnotation, subject: rollbackFrom, form: "\n" + oneStep},
		{key: v1alpha1.AbortAnnotation, subject: abortable},
		{key: v1alpha1.RetryAnnotation, subject: retryable},
		{key: v1alpha1.RestartAnnotation, subject: restartable, also: numbersRestart,
			form: "\nThe value is the active digest, a slash, and a number that is larger than the last one, by at most 9999999999."},
		{key: v1alpha1.LeaveAnnotation, subject: func(*v1alpha1.Release) (string, string) { return "true", "" }},
		{key: v1alpha1.UndoAnnotation, subject: w.undoable}, // the last, because it removes the request for a rollback
	}
}

// recordCommands records who gives a command. It refuses a command for another revision than the
// current one, because a late command must not affect a newer revision. Everybody who can write the
// Release can give commands, except for the personalCommands.
//
// Removing the annotation cancels the command, but does not undo its effects. If a program removes
// the annotation of another user, recordCommands restores it. A GitOps sync removes everything that
// is not in Git, and this is no decision.
//
//guard:i6
func (w *Webhook) recordCommands(ctx context.Context, r *request) error {
	for _, cmd := range w.commands() {
		by := cmd.key + v1alpha1.RequesterSuffix
		was, had := r.before(cmd.key)
		now, has := r.new.Annotations[cmd.key]
		switch {
		case had && has && was == now:
			r.keep(by)
		case !has && had && !r.people.IsPerson(r.user) && r.old.Annotations[by] != r.user:
			r.restore(cmd.key)
			r.restore(by)
			r.warn("Annotation %s was kept, because %s did not set it: to remove it, run %s", cmd.key, r.user, r.annotate(cmd.key+"-"))
		case !has:
			delete(r.annotations, by)
		default:
			if err := w.checkCommand(ctx, r, cmd, now); err != nil {
				return err
			}
			if r.identified() {
				r.annotations[by] = r.user
			} else {
				delete(r.annotations, by) // it could be another person's name
			}
			r.accept(cmd.key)
			w.warnIdle(ctx, r)
		}
	}
	return nil
}

// accept adds the side effects of a valid command.
func (r *request) accept(key string) {
	switch previous := r.old.Status.Previous; {
	case key == v1alpha1.UndoAnnotation: // the old request would roll the revision back again
		delete(r.annotations, v1alpha1.RollbackAnnotation)
		delete(r.annotations, v1alpha1.RollbackAnnotation+v1alpha1.RequesterSuffix)
	case key == v1alpha1.RollbackAnnotation && previous != nil && previous.Unhealthy != "":
		r.warn("The operator rolls back as you request, but the previous revision is not healthy: %s", approval.OneLine(previous.Unhealthy))
	}
}

// maxLeaseAge is the longest time for which a running operator does not renew its Lease.
const maxLeaseAge = 30 * time.Second

// warnIdle warns people that nothing follows from their command yet, because no operator runs.
func (w *Webhook) warnIdle(ctx context.Context, r *request) {
	lease := &coordinationv1.Lease{}
	if w.Lease.Name == "" || w.Live.Get(ctx, w.Lease, lease) != nil || lease.Spec.RenewTime == nil {
		return
	}
	if w.Now().Sub(lease.Spec.RenewTime.Time) > maxLeaseAge {
		r.warn("The operator is not running, so nothing happens until the platform team starts it. To roll back meanwhile: docs/recovery.md, Roll back without the operator")
	}
}

//guard:i6
func (w *Webhook) checkCommand(ctx context.Context, r *request, cmd command, value string) error {
	if r.creating() {
		return refuse("AtCreation", "You cannot create a Release with the annotation %s.\nRemove it from the manifest.", cmd.key)
	}
	if do, personal := personalCommands[cmd.key]; personal {
		if err := r.checkPerson(do); err != nil {
			return err
		}
	}
	subject, whyNot := cmd.subject(r.old)
	undo := fmt.Sprintf("kubectl countersign undo %s -n %s", r.new.Name, r.new.Namespace)
	switch {
	case whyNot != "" && (cmd.key == v1alpha1.RollbackAnnotation || cmd.key == v1alpha1.RetryAnnotation) && r.old.Status.RolledBack.Undoable(w.Now()):
		return refuse("Request", "%s\nIf the last rollback was a mistake, undo it: %s", whyNot, undo)
	case whyNot != "":
		return refuse("Request", "%s\nDetails: %s", whyNot, r.describe())
	case cmd.key == v1alpha1.UndoAnnotation && value != subject: // a lookup would restore a revision that the user has not named
		return refuse("Request", "You named %s, which the last rollback did not replace.\nSee its digest in status.rolledBack: %s", short(value), r.describe())
	case value != subject && (cmd.also == nil || !cmd.also(r.old, value)):
		return refuse("Request", "Your request does not match the current state of Release %s (%s).%s\nCheck the Release. If you still want this, run: %s",
			r.new.Name, cmd.key, cmd.form, r.assign(cmd.key, r.lookUp(subject)))
	case cmd.key == v1alpha1.UndoAnnotation:
		return w.checkUndo(ctx, r)
	}
	return nil
}

// checkUndo refuses an author who would overrule a person, or serve a revision without approvals.
//
//guard:i6
func (w *Webhook) checkUndo(ctx context.Context, r *request) error {
	policies, err := w.policies(ctx, r)
	if err != nil {
		return err
	}
	if why := approval.WhyNoUndo(policies, r.old.Status.RolledBack, r.old.Status.Candidate, r.user); why.Reason != "" {
		return refuse("Ineligible", "%s", explained("You cannot undo the rollback of Release "+r.new.Name, why))
	}
	return nil
}

// rollbackFrom returns the request for a rollback to the previous revision, if there is one.
func rollbackFrom(rel *v1alpha1.Release) (request, whyNot string) {
	switch st := &rel.Status; {
	case st.Active == nil:
		return "", "You cannot roll back Release " + rel.Name + " yet, because it has no active revision."
	case st.RollbackTarget() != "":
		return st.Active.RollbackRequest(), ""
	case st.RolledBack != nil:
		return "", "You cannot roll back Release " + rel.Name + ", because it was already rolled back.\n" + oneStep
	}
	return "", "You cannot roll back Release " + rel.Name + ", because it has no earlier revision to restore.\n" + oneStep
}

// undoable returns the revision that the last rollback replaced, if people can undo that rollback now.
//
//guard:i6
func (w *Webhook) undoable(rel *v1alpha1.Release) (digest, whyNot string) {
	if why := rel.Status.WhyNoUndo(w.Now()); why != "" {
		return "", "You cannot undo a rollback of Release " + rel.Name + ".\n" + why
	}
	return rel.Status.RolledBack.Digest, ""
}

// abortable returns the candidate, unless it has already stopped.
//
//guard:i6
func abortable(rel *v1alpha1.Release) (name, whyNot string) {
	switch c := rel.Status.Candidate; {
	case c == nil:
		return "", "You cannot abort Release " + rel.Name + ", because it has no candidate.\nTo roll back the active revision, use " + v1alpha1.RollbackAnnotation + "."
	case c.Halted != nil:
		return "", "You cannot abort Release " + rel.Name + ", because its candidate has already stopped:\n- " + c.Halted.Message
	default:
		return c.Name(), ""
	}
}

// retryable returns the candidate if it failed before it received traffic.
//
//guard:i6
func retryable(rel *v1alpha1.Release) (name, whyNot string) {
	switch c := rel.Status.Candidate; {
	case c == nil:
		return "", "You cannot retry Release " + rel.Name + ", because it has no candidate.\nApply the spec that you want."
	case c.Halted == nil:
		return "", "You cannot retry Release " + rel.Name + ", because its candidate has not failed.\nIf people rejected it, ask them to withdraw."
	case !c.Halted.Retryable():
		return "", "You cannot retry Release " + rel.Name + ". Change its spec instead (" + c.Halted.Reason + "):\n- " + c.Halted.Message
	default:
		return c.Name(), ""
	}
}

// restartable returns the active revision with the next number.
func restartable(rel *v1alpha1.Release) (request, whyNot string) {
	if rel.Status.Active == nil {
		return "", "You cannot restart Release " + rel.Name + " yet, because it has no active revision."
	}
	return rel.Status.Active.RestartRequest(), ""
}

// numbersRestart reports whether the value has a larger number than the last restart.
//
//guard:i6
func numbersRestart(rel *v1alpha1.Release, value string) bool {
	return rel.Status.Active.RestartNumber(value) > 0
}
