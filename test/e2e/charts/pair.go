// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/cmd/kubectl-countersign/scaffold"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/test/framework"
)

// A pair is one installation of a chart: a namespace with Countersign, and its plain twin.
type pair struct {
	lab             *lab
	chart           *chart
	namespace, twin string
	// planned has the manifests of all states that the chart will have.
	planned scaffold.Manifests
	// state is what both namespaces run. It is nil before the installation, and after a change from which the play cannot continue.
	state *state
	// revision is the number of Helm's newest revision.
	revision int
	// hooks identifies the content of the hooks in that revision.
	hooks string
	// approved has the result of codeOf for each template that people have approved, or that ran before the adoption.
	approved sets.Set[string]
	// varying has the values that Helm has rendered differently for the two namespaces.
	varying variations
	// known has the differences that began with the installation, so that later changes do not count them again.
	known sets.Set[string]
}

func (l *lab) newPair(c *chart, planned scaffold.Manifests) *pair {
	number := l.pairs.Add(1)
	return &pair{
		lab: l, chart: c, planned: planned, namespace: fmt.Sprint("gate-", number), twin: fmt.Sprint("twin-", number),
		approved: sets.New[string](), varying: variations{}, known: sets.New[string](),
	}
}

// createNamespaces also creates the objects that the chart expects. For an adoption, the policy has to follow later.
func (p *pair) createNamespaces(ctx context.Context, start verb) error {
	for _, name := range []string{p.twin, p.namespace} {
		namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"policy": p.chart.policyName()}}}
		if err := p.lab.admin.Create(ctx, namespace); err != nil {
			return err
		}
		if name == p.namespace && start == install {
			if err := p.createPolicy(ctx, start); err != nil {
				return err
			}
		}
		for _, object := range findMissingObjects(p.planned) {
			object.SetNamespace(name)
			if err := p.lab.as[developer].Create(ctx, object); client.IgnoreAlreadyExists(err) != nil {
				return fmt.Errorf("create %s: %w", idOf(object), err)
			}
		}
	}
	return nil
}

// remove ignores errors, because it only saves the cluster some work.
func (p *pair) remove(ctx context.Context) {
	for _, name := range []string{p.twin, p.namespace} {
		_ = p.lab.admin.Delete(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}})
		p.lab.takeNewPods(name)
	}
	_ = p.lab.admin.Delete(ctx, &v1alpha1.ApprovalPolicy{ObjectMeta: metav1.ObjectMeta{Name: p.namespace}})
}

// createPolicy applies a sample policy to the namespace. It leaves out what an unedited chart on simulated nodes cannot meet,
// and the minute of observation.
func (p *pair) createPolicy(ctx context.Context, start verb) error {
	root, err := framework.Root()
	if err != nil {
		return err
	}
	text, err := os.ReadFile(filepath.Join(root, "config", "samples", "policies", p.chart.policyName()+".yaml"))
	if err != nil {
		return err
	}
	sample, err := scaffold.Read(bytes.NewReader(text))
	if err != nil {
		return err
	}
	policy := scaffold.All[*v1alpha1.ApprovalPolicy](sample)[0]
	policy.Name = p.namespace
	policy.Spec.Namespaces = []string{p.namespace}
	policy.Spec.Requirements.PodSecurity = ""
	policy.Spec.Requirements.CheckTemplates = nil
	policy.Spec.Requirements.MinObservationSeconds = 0
	if p.chart.regulated {
		policy.Spec.OtherWorkloads.Except = listExceptions(p.planned)
	}
	if p.chart.regulated && start == adopt {
		policy.Spec.Adoptions = []v1alpha1.Adoption{{Namespace: p.namespace, Until: metav1.NewTime(time.Now().Add(24 * time.Hour))}}
	}
	if err := p.lab.admin.Create(ctx, policy); err != nil {
		return err
	}
	return framework.Until(ctx, patience, func(ctx context.Context) error {
		var namespace corev1.Namespace
		err := p.lab.cache.Get(ctx, client.ObjectKey{Name: p.namespace}, &namespace)
		if namespace.Labels[v1alpha1.GovernedLabel] == "" {
			return errors.Join(err, errors.New("the policy does not cover the namespace"))
		}
		return p.lab.cache.Get(ctx, client.ObjectKey{Namespace: p.namespace, Name: v1alpha1.IndexName}, &v1alpha1.ReleaseIndex{})
	})
}

// listExceptions allows the workloads to which cluster.yaml adds a digest. Such an exception fits no Deployment, CronJob or step.
func listExceptions(manifests scaffold.Manifests) (exceptions []v1alpha1.WorkloadException) {
	const maxImages = 16
	all := []string{"*"}
	for _, object := range manifests {
		if !slices.Contains([]string{"StatefulSet", "DaemonSet", "Job"}, kindOf(object)) {
			continue
		}
		images := sets.New[string]()
		for _, container := range containersOf(&templateOf(object).Spec) {
			tagged, _, _ := strings.Cut(container.Image, "@")
			images.Insert(tagged + outsideDigest)
		}
		hasRoom := func(e v1alpha1.WorkloadException) bool { return images.Clone().Insert(e.Images...).Len() <= maxImages }
		i := slices.IndexFunc(exceptions, hasRoom)
		if i < 0 {
			i = len(exceptions)
			exceptions = append(exceptions, v1alpha1.WorkloadException{Name: fmt.Sprint("outside-", i), Commands: all, Env: all, Paths: all})
		}
		exceptions[i].Images = sets.List(images.Insert(exceptions[i].Images...))
	}
	return exceptions
}

// findMissingObjects returns what the kubelet would need besides the manifests. In a real cluster, people or Jobs create these objects.
func findMissingObjects(manifests scaffold.Manifests) (missing []client.Object) {
	data := map[v1alpha1.ConfigRef]map[string]string{}
	for _, object := range manifests {
		if templateOf(object) == nil {
			continue
		}
		template := withoutUnusedVolumes(templateOf(object))
		for _, source := range configcopy.Sources(*template) {
			if source.Required != "" && data[source.ConfigRef] == nil {
				data[source.ConfigRef] = map[string]string{}
			}
			for _, key := range source.Keys {
				data[source.ConfigRef][key.Name] = "simulated"
			}
		}
		if name := template.Spec.ServiceAccountName; name != "" {
			missing = append(missing, &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Name: name}})
		}
		for _, volume := range template.Spec.Volumes {
			if claim := volume.PersistentVolumeClaim; claim != nil && claim.ClaimName != "" {
				missing = append(missing, newClaim(claim.ClaimName))
			}
		}
	}
	for ref, values := range data {
		if ref.Kind == v1alpha1.Secret {
			missing = append(missing, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: ref.Name}, StringData: values})
		} else {
			missing = append(missing, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: ref.Name}, Data: values})
		}
	}
	return slices.DeleteFunc(missing, func(object client.Object) bool { return manifests.Find(kindOf(object), object.GetName()) != nil })
}

func newClaim(name string) *corev1.PersistentVolumeClaim {
	return &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: corev1.PersistentVolumeClaimSpec{
		AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteMany},
		Resources:   corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}},
	}}
}

// addRelease returns a copy of the chart that has the Release as one more template, as in the tutorial.
func (p *pair) addRelease(s *state) (dir string, err error) {
	dir = filepath.Join(p.lab.dir, "charts", p.chart.name, s.version)
	if _, err := os.Stat(dir); err != nil {
		if err := os.CopyFS(dir, os.DirFS(filepath.Join(p.chart.dir, s.version))); err != nil {
			return "", err
		}
	}
	if err := os.MkdirAll(filepath.Join(dir, "templates"), 0o755); err != nil {
		return "", err
	}
	release := s.release + "  observationSeconds: 1\n"
	return dir, os.WriteFile(filepath.Join(dir, "templates", "countersign-release.yaml"), []byte(release), 0o644)
}

// applyChange runs Helm in one namespace, and returns its warnings and its error. dir is the chart for an installation or upgrade.
func (p *pair) applyChange(ctx context.Context, c change, namespace, dir string) (messages string, err error) {
	args := []string{string(c.verb), helmRelease}
	if c.verb != rollback && c.verb != uninstall {
		args = []string{"upgrade", helmRelease, dir, "--install", "--reset-values", "--skip-crds", "--disable-openapi-validation"}
		args = append(args, p.chart.valueFlags(c.to)...)
	}
	user := developer
	renamesRelease := c.from != nil && c.to != nil && c.from.options.Name != c.to.options.Name
	if c.verb == uninstall || renamesRelease {
		user = owner
	}
	args = append(args, "--namespace="+namespace, "--kubeconfig="+p.lab.kubeconfig, "--kube-context="+user, "--timeout="+patience.String())
	_, messages, err = p.chart.runHelm(ctx, args...)
	return messages, err
}

// readHelmRevision returns the manifests that Helm has rendered for a namespace.
func (p *pair) readHelmRevision(ctx context.Context, namespace string, revision int) (scaffold.Manifests, error) {
	var secret corev1.Secret
	key := client.ObjectKey{Namespace: namespace, Name: fmt.Sprintf("sh.helm.release.v1.%s.v%d", helmRelease, revision)}
	if err := framework.Until(ctx, patience, func(ctx context.Context) error { return p.lab.cache.Get(ctx, key, &secret) }); err != nil {
		return nil, err
	}
	return scaffold.ReadHelmRelease(secret.Data)
}
