// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package speccheck

import (
	"fmt"
	"slices"

	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/revision/resolved"
	"k8s.io/apimachinery/pkg/util/validation"
)

// configProblems returns the mistakes in the references to ConfigMaps and Secrets, and in spec.config.live.
func configProblems(spec resolved.Spec) (problems []string) {
	copied, live := configcopy.Split(spec)
	problems = CopyCountProblems(len(copied))

	used := slices.Clone(live)
	for _, source := range copied {
		used = append(used, source.ConfigRef)
	}
	for _, ref := range used {
		if len(validation.IsDNS1123Subdomain(ref.Name)) > 0 {
			problems = append(problems, fmt.Sprintf(
				"a workload, Job or check uses %s %q, which is not a valid name; write lowercase letters, digits, - and .",
				ref.Kind, ref.Name))
		}
	}

	lacksHooks := len(spec.Hooks) < len(spec.Written.HookUses())
	if spec.Written.Config == nil || spec.HasUnread() || len(spec.Absent) > 0 || lacksHooks { // an unknown template may use the object
		return problems
	}
	for _, ref := range spec.Written.Config.Live {
		if !slices.Contains(live, ref) {
			problems = append(problems, fmt.Sprintf(
				"spec.config.live names %s %s, but no workload, Job or check uses it; remove it", ref.Kind, ref.Name))
		}
	}
	return problems
}
