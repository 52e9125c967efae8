// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"k8s.io/apimachinery/pkg/util/version"

	"github.com/countersign/countersign/internal/approval/identity"
)

// Guards that doctor checks only before the installation.
const (
	GuardKubernetes = "kubernetes"
	GuardPlatform   = "platform"
)

// OldestKubernetes is also the kubeVersion of the chart. Admission policies learn there how a user has authenticated.
const OldestKubernetes = "1.32"

// Server is what the API server tells each user about itself.
type Server struct {
	// Version is such as v1.34.3-eks-1.
	Version string
	// HasCountersign is true if the cluster serves the API group of Countersign.
	HasCountersign bool
}

// PreflightOf reports what an installation would protect. It leaves out the checks that need an operator or its roles.
func PreflightOf(server Server, planned Installation) Checkup {
	platform, fits := identity.PlatformOf(planned.Person.Extra)
	planned.Logins, planned.People = platform.Voters()

	c := Checkup{Namespace: planned.Namespace, IsPreflight: true, Exceptions: listExceptions(&planned), NotExamined: unexamined}
	c.checkVersion(server.Version)
	c.checkPlatform(platform, fits, planned.Person.User)
	c.checkLogin(&planned)
	c.checkPodSecurity(&planned)
	c.checkUnmanagedWorkloads(planned.Others)
	c.finishWithWays(&planned)
	return c
}

func (c *Checkup) checkVersion(reported string) {
	if parsed, err := version.ParseGeneric(reported); err == nil && parsed.AtLeast(version.MustParse(OldestKubernetes)) {
		c.addFinding(GuardKubernetes, StatePass, "Kubernetes %s is supported", reported)
		return
	}
	c.addFinding(GuardKubernetes, StateFail, "Kubernetes %s is not supported. Countersign needs %s or later", reported, OldestKubernetes)
}

func (c *Checkup) checkPlatform(platform identity.Platform, fits bool, user string) {
	switch {
	case identity.OfKubernetes(user):
		c.addFinding(GuardPlatform, StateInfo, "The Helm value platform depends on how approvers sign in, and %s is not a person", user)
	case !fits:
		c.addFinding(GuardPlatform, StateWarn, "Your login fits no Helm value of platform. It may come from an access proxy, "+
			"or from OIDC without the claim jti (docs/security/authentication.md)")
	case platform.Name == "":
		c.addFinding(GuardPlatform, StatePass, "Your login fits the default installation, without the Helm value platform")
	case platform.Name == "certificates":
		c.addFinding(GuardPlatform, StateWarn, "Your login fits the Helm value platform=certificates, which is only for evaluation. "+
			"Whoever can issue client certificates could then approve in any name")
	default:
		c.addFinding(GuardPlatform, StatePass, "Your login fits the Helm value platform=%s", platform.Name)
	}
}
