// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package manifests

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	kjson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/attestation"
	"github.com/countersign/countersign/controllers/rules/configcopy"
	"github.com/countersign/countersign/controllers/rules/digest"
	"github.com/countersign/countersign/controllers/rules/resolved"
)

// Attested is what an attestation says about one Release. The digest of Subject is that of Form.
type Attested struct {
	Subject attestation.Subject
	Form    json.RawMessage
}

// id identifies an object in rendered manifests.
type id struct{ apiVersion, kind, namespace, name string }

// rendered has the JSON of all objects. As with kubectl apply, the last one with an id counts.
type rendered struct {
	// namespace is that of objects without one.
	namespace string
	objects   map[id]json.RawMessage
	releases  []id
}

// Read returns the normal form of each Release in a stream of YAML or JSON. It ignores the objects that
// no Release uses. namespace is that of the objects without one.
func Read(stream io.Reader, namespace string) (all []Attested, err error) {
	r := rendered{namespace: namespace, objects: map[id]json.RawMessage{}}
	decoder := yaml.NewYAMLOrJSONDecoder(stream, 4096)
	for n := 1; ; n++ {
		var document json.RawMessage
		if err = decoder.Decode(&document); errors.Is(err, io.EOF) {
			break
		} else if err == nil {
			err = r.add(document)
		}
		if err != nil {
			return nil, fmt.Errorf("document %d of the manifests is not valid: %w", n, err)
		}
	}
	if len(r.releases) == 0 {
		return nil, errors.New("the manifests have no Release. Render it together with the objects that it uses")
	}
	for _, release := range r.releases {
		in, err := r.input(release)
		var form []byte
		if err == nil {
			form, err = digest.Canonical(normal(in))
		}
		if err != nil {
			return nil, fmt.Errorf("cannot attest Release %s: %w", release.name, err)
		}
		sum := sha256.Sum256(form)
		subject := attestation.Subject{Name: SubjectName(release.namespace, release.name), Digest: map[string]string{"sha256": hex.EncodeToString(sum[:])}}
		all = append(all, Attested{subject, form})
	}
	return all, nil
}

func (r *rendered) add(document json.RawMessage) error {
	if len(document) == 0 { // it has only comments
		return nil
	}
	var head struct {
		APIVersion string `json:"apiVersion"`
		Kind       string `json:"kind"`
		Metadata   struct {
			Namespace string `json:"namespace"`
			Name      string `json:"name"`
		} `json:"metadata"`
		Items []json.RawMessage `json:"items"`
	}
	if err := kjson.Unmarshal(document, &head); err != nil {
		return err
	}
	for _, item := range head.Items {
		if err := r.add(item); err != nil {
			return err
		}
	}
	at := id{head.APIVersion, head.Kind, cmp.Or(head.Metadata.Namespace, r.namespace), head.Metadata.Name}
	if at.apiVersion == v1alpha1.GroupVersion.String() && at.kind == "Release" && r.objects[at] == nil {
		r.releases = append(r.releases, at)
	}
	r.objects[at] = document
	return nil
}

// get decodes an object, and reports whether the manifests have it.
func (r *rendered) get(at id, into any) (found bool, err error) {
	raw, found := r.objects[at]
	if found {
		if err := kjson.Unmarshal(raw, into); err != nil {
			return false, fmt.Errorf("%s %s is not valid: %w", at.kind, at.name, err)
		}
	}
	return found, nil
}

// input collects a Release and its objects, as the operator reads them from the cluster.
func (r *rendered) input(release id) (in Input, err error) {
	if release.namespace == "" {
		return in, errors.New("it has no namespace. Add --namespace")
	}
	var rel v1alpha1.Release
	if _, err := r.get(release, &rel); err != nil {
		return in, err
	}
	sources, err := r.readSources(rel.Spec, release.namespace)
	if err != nil {
		return in, err
	}
	in.Spec = resolved.From(rel.Spec, sources)
	in.Ports = map[string][]corev1.ServicePort{}
	copied, _ := configcopy.Split(in.Spec)
	for _, source := range copied {
		if source.Kind != v1alpha1.ConfigMap {
			continue
		}
		var c corev1.ConfigMap
		if found, err := r.get(id{"v1", "ConfigMap", release.namespace, source.Name}, &c); err != nil {
			return in, err
		} else if found {
			in.Config = append(in.Config, v1alpha1.ConfigCopy{Kind: source.Kind, Name: source.Name, Hash: configcopy.Hasher{}.ConfigMap(&c)})
		}
	}
	for _, ref := range rel.Spec.Services {
		var svc corev1.Service
		if found, err := r.get(id{"v1", "Service", release.namespace, ref.Name}, &svc); err != nil {
			return in, err
		} else if found {
			in.Ports[ref.Name] = svc.Spec.Ports
		}
	}
	return in, nil
}

// readSources returns the objects in the workloadRefs of a spec. It fails if one is missing, or if the API server
// would refuse the workloads of the spec.
func (r *rendered) readSources(spec v1alpha1.ReleaseSpec, namespace string) (sources resolved.Objects, err error) {
	if slices.ContainsFunc(spec.Workers, func(w v1alpha1.Worker) bool { return w.WorkloadRef == nil }) ||
		slices.ContainsFunc(spec.CronJobs, func(c v1alpha1.CronJob) bool { return c.WorkloadRef == nil }) {
		return sources, errors.New("a worker or CronJob has no workloadRef. Add one that names its Deployment or CronJob")
	}
	if spec.TemplateError != "" {
		return sources, fmt.Errorf("spec.template is not valid: %s", spec.TemplateError)
	}
	var problems []error
	for _, ref := range spec.References() {
		at := id{"apps/v1", string(ref.Kind), namespace, ref.Name}
		var source any = &appsv1.Deployment{}
		if ref.Kind == v1alpha1.CronJobKind {
			at.apiVersion = "batch/v1"
			source = &batchv1.CronJob{}
		}
		switch found, err := r.get(at, source); {
		case err != nil:
			problems = append(problems, err)
		case !found:
			problems = append(problems,
				fmt.Errorf("the manifests lack %s %s in namespace %s. Render it together with the Release", ref.Kind, ref.Name, namespace))
		default:
			sources.AddSource(source)
		}
	}
	return sources, errors.Join(problems...)
}
