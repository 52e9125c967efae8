// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/countersign/countersign/test/framework"
)

// Helm runs Helm on a cluster, in the version that hack/gen/chart pins.
type Helm struct {
	*ControlPlane
	home string
	// Flags are part of each command.
	Flags []string
}

// NewHelm returns Helm with its own home directory.
func NewHelm(t *testing.T, plane *ControlPlane, flags ...string) *Helm {
	return &Helm{ControlPlane: plane, home: t.TempDir(), Flags: flags}
}

func (h *Helm) Run(t *testing.T, args ...string) string {
	t.Helper()
	out, err := h.Try(t, args...)
	framework.Must(t, err)
	return out
}

func (h *Helm) Try(t *testing.T, args ...string) (string, error) {
	return h.Server.TryExec(t, framework.Command{
		Path: framework.HelmBinary(t),
		Args: slices.Concat(args, h.Flags),
		Env:  []string{"HOME=" + h.home, "HELM_CACHE_HOME=" + h.home, "HELM_CONFIG_HOME=" + h.home, "HELM_DATA_HOME=" + h.home},
	})
}

// HelmShop is a shop whose developer deploys a chart with Helm 4, and may delete Releases.
type HelmShop struct {
	*Shop
	Helm  *Helm
	Chart string
}

func OpenHelmShop(t *testing.T, template string) *HelmShop {
	t.Helper()
	s := openDevelopersChart(t, template)
	s.Allow(t, s.Namespace, "countersign-release-owner", Email("dev"))
	return s
}

// openDevelopersChart is like OpenHelmShop, but the developer may not delete Releases.
func openDevelopersChart(t *testing.T, template string) *HelmShop {
	t.Helper()
	s := &HelmShop{Shop: OpenShop(t), Chart: t.TempDir()}
	s.ForAChart(t)
	s.Helm = NewHelm(t, s.ControlPlane, "--namespace", s.Namespace, "--kube-context", "dev")
	if err := errors.Join(os.Mkdir(filepath.Join(s.Chart, "templates"), 0o755),
		os.WriteFile(filepath.Join(s.Chart, "Chart.yaml"), []byte("{apiVersion: v2, name: shop, version: 1.0.0}"), 0o644),
		os.WriteFile(filepath.Join(s.Chart, "templates", "shop.yaml"), []byte(template), 0o644)); err != nil {
		t.Fatal(err)
	}
	return s
}

// ForAChart lets the developer create the Service.
func (s *Shop) ForAChart(t *testing.T) {
	t.Helper()
	s.DeleteService(t)
	s.Allow(t, s.Namespace, "edit", Email("dev"))
}

// AwaitNothing waits until the namespace has none of these resources.
func (s *Shop) AwaitNothing(t *testing.T, resources ...string) {
	t.Helper()
	framework.Eventually(t, "nothing is left", func() error {
		for _, resource := range resources {
			if left := s.List(t, resource); len(left) > 0 {
				return errors.New(resource + "/" + left[0].GetName())
			}
		}
		return nil
	})
}
