// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/fault"
	"github.com/countersign/countersign/controllers/rules/rollout/internal/text"
	"github.com/countersign/countersign/controllers/rules/rollout/serving"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"github.com/countersign/countersign/controllers/rules/speccheck"
)

// explanation is a fault in words. The column WAITING-FOR shows only the problem.
type explanation struct{ problem, advice string }

func (e explanation) String() string { return text.Sentences(e.problem, e.advice) }

// explain has the sentences of all faults.
func (r *report) explain(of fault.Fault) explanation {
	say, namespace, active := fmt.Sprintf, r.Release.Namespace, r.st.Active
	switch f := of.(type) {
	case fault.InvalidSpec:
		return explanation{problem: f.Problem}
	case fault.ConfigMissing:
		return explanation{problem: f.Problem}
	case fault.ChecksRequired:
		return explanation{problem: say("Policy %s requires more tests: %s", f.Policy, f.Problem)}
	case fault.ImageNotPinned:
		if f.Policy == "" {
			return explanation{problem: say("With previewReplicas 0, images need digests: %s", f.Problem)}
		}
		return explanation{problem: say("Policy %s requires image digests: %s", f.Policy, f.Problem)}
	case fault.PodSecurity:
		return explanation{problem: say("Policy %s does not allow these Pods: %s", f.Policy, f.Problem)}
	case fault.NoDigest:
		return explanation{problem: "The operator cannot compute a digest of this revision: " + f.Error}

	case fault.TooManyServices:
		return explanation{say("The Release switches %d Services, but %d are allowed", f.Count, f.Limit),
			"This includes Services that were removed from spec.services. Delete those that you no longer need"}
	case fault.TooManyPorts:
		return explanation{say("Service %s has more than %d ports, so a rollback could not restore them after a change", f.Service, v1alpha1.MaxServicePorts),
			"Apply its earlier manifest again. To change the ports, use a new Service"}
	case fault.PortMissing:
		return explanation{say("spec.services[].ports lists port %d, but Service %s has no such port", f.Port, f.Service),
			"List numbers from spec.ports[].port of the Service, or remove the list"}
	case fault.Ungoverned:
		if f.Planted == "" {
			return explanation{say("The operator could not label and inspect namespace %s", namespace),
				say("Ask the platform team to read the operator's log, and to check the label %s", v1alpha1.GovernedLabel)}
		}
		return explanation{say("The object %s has labels of Countersign, but the operator did not create it", f.Planted),
			say("Delete it: kubectl delete %s -n %s", f.Planted, namespace)}
	case fault.RevisionSpent:
		return explanation{say("Objects claimed to belong to this revision before Countersign protected namespace %s", namespace),
			"Delete the Release and create it again"}
	case fault.NamespaceFull:
		return explanation{say("Namespace %s has too many Releases, so the operator cannot protect the endpoints of Service %s", namespace, f.Service),
			"Create the Release in another namespace"}
	case fault.ServiceForeign:
		return explanation{say("Service %s in spec.services belongs to Release %s", f.Service, f.Owner), "Use another Service, or ask the owner of that Release"}
	case fault.ServiceUnsupported:
		return explanation{problem: say("Service %s in spec.services %s", f.Service, f.Why)}
	case fault.ServiceMissing:
		create := say("Create it in namespace %s", namespace)
		if f.Active {
			create += " with the ports that it had. With other ports, it gets no traffic until the next promotion"
		}
		return explanation{say("Service %s in spec.services does not exist", f.Service), create}
	case fault.PreviewInUse:
		return explanation{say("Service %s cannot be the preview of Service %s, because the active revision or another Service uses it", f.Preview, f.Service), otherPreview}
	case fault.PreviewForeign:
		return explanation{say("Service %s cannot be the preview of Service %s, because it has another owner or cannot select Pods", f.Preview, f.Service), otherPreview}
	case fault.ForeignEndpoints:
		return explanation{say("%s sends traffic of Service %s to addresses that nobody approved", f.Object, f.Service),
			say("Ask who created it, then delete it and remove any finalizers: kubectl delete %s -n %s", f.Object, namespace)}
	case fault.OutdatedPodServes:
		return explanation{say("Pod %s gets traffic, but it does not run the active revision", f.Pod), "The operator deletes it"}
	case fault.SelectsCandidate:
		return explanation{say("The selector of Service %s matches the Pods of the candidate, which is not approved yet", f.Service), r.selectorAdvice(r.Service(f.Service))}
	case fault.SelectorMissing:
		return explanation{say("Service %s has no selector, so the operator cannot keep its traffic on the old Pods", f.Service), "Add the selector to its manifest again"}
	case fault.RepairsUndone:
		return explanation{"Something keeps changing the selector or the ports of Service " + f.Service, "Check that the webhook and the admission policies of Countersign are installed"}

	case fault.DeploymentForeign:
		return explanation{say("Deployment %s exists and does not belong to this Release", f.Name),
			say("Give the Release another name, or delete the Deployment if nobody uses it: kubectl delete deployment %s -n %s", f.Name, namespace)}
	case fault.Drifted:
		return explanation{say("Somebody changed the active Deployment %s, so it runs a template that nobody approved", f.Deployment), "Promote a new revision, or roll back"}
	case fault.PartForeign:
		return explanation{say("%s %s exists and does not belong to this Release", f.Kind, f.Name),
			say("Give the part another name, or delete the object if nobody uses it: kubectl delete %s %s -n %s", strings.ToLower(f.Kind), f.Name, namespace)}
	case fault.PartLost:
		return explanation{say("Somebody deleted or changed ControllerRevision %s, so the operator cannot give %s the active content", f.Record, f.Part),
			"Apply the manifests of the active revision again, or promote a new revision"}
	case fault.WriteRefused:
		return explanation{"The API server refuses a write of the operator", f.Error}
	case fault.CopyForeign:
		c := f.Copy
		return explanation{say("%s %s does not belong to this Release, but has the name of the copy of %s", c.Kind, c.Copy, c.Name),
			say("Delete it: kubectl delete %s %s -n %s", strings.ToLower(string(c.Kind)), c.Copy, namespace)}
	case fault.CopyLost:
		harm := "a rollback to it can fail. Restore the original"
		if active != nil && active.Color == f.Color {
			harm = "new Pods cannot start. Promote a new revision, or restore the original"
		}
		return explanation{say("Somebody changed or deleted %s %s, the copy of %s for %s", f.Copy.Kind, f.Copy.Copy, f.Copy.Name, f.Color), "The original has changed too, so " + harm}
	case fault.RestorePending:
		return r.explainRestore(f)
	case fault.RestartStuck:
		return explanation{say("The restart that %s requested is not finished after %d seconds", f.Restart.AskedBy, active.ProgressDeadlineSeconds),
			say("Old Pods in %s serve until the new ones are ready. Check the Pods: %s", active.Color, r.PodsCommand(active.Color))}
	case fault.AdoptedUnusable:
		return r.explainAdoption(f)

	case fault.PortNotServed:
		why := cmp.Or(f.Error, "no container has a port with this name")
		if f.Undeclared {
			why += ", and no container declares this port"
		}
		return explanation{say("The candidate does not serve target port %s of Service %s: %s", f.Port, f.Service, why),
			"Make the application listen on this port, or correct the targetPort in the Service. If nothing uses this port, list the other ports in spec.services[].ports"}
	case fault.CandidateUnreachable:
		if f.Refused {
			return explanation{say("Check %s cannot connect to the candidate: %s", f.Check, f.Error), "Fix the port of the check"}
		}
		return explanation{say("Check %s gets no answer from the candidate: %s", f.Check, f.Error), unreachableAdvice}
	case fault.ActiveUnreachable:
		effect := "The operator cannot see whether the active revision is healthy"
		if f.Both {
			effect = "The previous revision does not answer either, so the traffic stays"
		}
		return explanation{say("Check %s gets no answer: %s", f.Check, f.Error), text.Sentences(effect, unreachableAdvice)}

	case fault.NoPodStarts:
		return explanation{say("No Pod of %s is ready%s", active.Color, r.Cause(active.Color)),
			say("The revision has not failed, so the operator waits for up to %d seconds. To roll back now: %s", active.ProgressDeadlineSeconds, r.rollbackCommand())}
	case fault.Irreversible:
		if r.st.Previous == nil {
			return explanation{f.Failure, "There is no previous revision for a rollback. Apply a fixed template"}
		}
		return explanation{f.Failure, "The revision is marked irreversible, so the operator does not roll back automatically. Apply a fixed template, or roll back: " + r.rollbackCommand()}
	case fault.NoRollbackTarget:
		if back := r.st.RolledBack; back.Undoable(r.Now) {
			return explanation{f.Failure, "The operator never undoes a rollback by itself. If the other revision was better, undo the rollback: " + r.UndoCommand(back)}
		}
		return explanation{f.Failure, "The operator cannot roll back, because there is no previous revision. Check the active Pods: " + r.PodsCommand(active.Color)}
	case fault.PreviousNoBetter:
		return explanation{f.Failure, say("The traffic stays, because the previous revision in %s %s. The operator rolls back as soon as that helps. Check its Pods: %s",
			f.Color, f.Why, r.PodsCommand(f.Color))}
	case fault.RollbackBlocked:
		return r.explainRollback(f)
	case fault.UndoBlocked:
		return r.explainUndo(f)
	}
	return explanation{problem: of.Reason()}
}

const (
	otherPreview = "Set services[].previewName to another name"
	// unreachableAdvice names the usual reasons why checks get no answer.
	unreachableAdvice = "A NetworkPolicy or the strict mTLS of a service mesh may block the operator. " +
		effect.AllowChecks + ". In a mesh, use a job or prometheus check"
)

func (r *report) rollbackCommand() string {
	return r.AnnotateCommand(v1alpha1.RollbackAnnotation + "=" + r.st.Active.RollbackRequest())
}

// selectorAdvice says how to keep a selector from matching the candidate.
func (r *report) selectorAdvice(svc *world.Service) string {
	if r.MatchesCandidate(svc.Selector, nil) {
		return fmt.Sprintf("Remove the labels of the operator from the selector, and use labels of the current Pods: kubectl edit service %s -n %s",
			svc.Name, r.Release.Namespace)
	}
	return "Name the Deployment of its current Pods in spec.workloadRef, or give the Pod template other labels"
}

func (r *report) explainAdoption(f fault.AdoptedUnusable) explanation {
	say, name, namespace := fmt.Sprintf, r.st.Adopted.Name, r.Release.Namespace
	switch f.Cause {
	case fault.AdoptedSelectorTooLong:
		return explanation{say("The selector of Service %s has more than %d labels, which the status cannot record", f.Detail, serving.SelectorLimit), "Remove some"}
	case fault.AdoptedNameTaken:
		return explanation{say("Deployment %s blocks the copy of the adopted Deployment %s, because it does not belong to this Release", f.Detail, name), "Delete it, or give the Release another name"}
	case fault.AdoptedTooManyCopies:
		return explanation{say("The adopted Deployment %s uses %d ConfigMaps and Secrets, but the operator can copy only %d", name, len(r.AdoptedDeployment.Config), speccheck.MaxCopies),
			"Combine some of them"}
	case fault.AdoptedTaggedVolume:
		return explanation{say("The adopted Deployment %s mounts image %s by a tag, which can change", name, f.Detail),
			say("Use a digest instead: kubectl edit deployment %s -n %s", name, namespace)}
	}
	return explanation{problem: say("The operator cannot copy the adopted Deployment %s for a rollback: %s", name, f.Detail)}
}

func (r *report) explainRollback(f fault.RollbackBlocked) explanation {
	command := r.AnnotateCommand(v1alpha1.RollbackAnnotation + "-")
	if f.By == v1alpha1.AskedByApply {
		command = "apply another revision"
	}
	withdraw := "To withdraw the request: " + command
	cannot := fmt.Sprintf("The operator cannot roll back to %s, as %s requested, because ", text.Short(f.Digest), f.By)
	switch f.Cause {
	case fault.TargetNotReady:
		return explanation{fmt.Sprintf("%sthe previous revision in %s %s", cannot, f.Color, r.Workload(f.Color).WhyNotReady()), "Check its Pods: " + r.PodsCommand(f.Color)}
	case fault.TargetReplaced:
		return explanation{cannot + "Deployment " + f.Name + " no longer has the previous revision", text.Sentences("Apply the template that you need", withdraw)}
	case fault.RecordLost:
		return explanation{cannot + "somebody deleted or changed ControllerRevision " + f.Name, withdraw}
	case fault.ColorForeign:
		return explanation{cannot + "Deployment " + f.Name + " does not belong to this Release", withdraw}
	case fault.ConfigLost:
		return explanation{cannot + "a copy of a ConfigMap or Secret is gone, and the original has changed", "Restore the original, or withdraw the request: " + command}
	case fault.DigestLost:
		return explanation{cannot + "another admission controller removes the digest from the image of container " + f.Name, "Ask the platform team to fix that rule"}
	}
	return explanation{problem: cannot + "its Pods do not start" + r.Cause(f.Color)}
}

func (r *report) explainUndo(f fault.UndoBlocked) explanation {
	withdraw := "To withdraw the request: " + r.AnnotateCommand(v1alpha1.UndoAnnotation+"-")
	cannot := "The operator cannot undo the rollback, as " + f.By + " requested, because "
	switch f.Cause {
	case fault.SpecChanged:
		return explanation{cannot + "the spec or its configuration has changed since", text.Sentences("Apply those of the revision that was rolled back", withdraw)}
	case fault.Vetoed:
		return explanation{cannot + "somebody has vetoed the revision", withdraw}
	case fault.RollbackStillRequested:
		return explanation{cannot + "the annotation " + v1alpha1.RollbackAnnotation + " still requests the rollback", text.Sentences("Remove it", withdraw)}
	}
	return explanation{cannot + "a Service no longer has the approved ports", withdraw}
}
