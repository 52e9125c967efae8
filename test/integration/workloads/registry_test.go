// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// withRegistry starts a private registry, and returns the digest of its index registry.example.com/shop:v1. The operator does not
// connect to a registry on loopback, so it gets a proxy whose tunnels all lead there.
func withRegistry(t *testing.T, s *harness.Shop) (digest string) {
	images := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != "right" {
			w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		images.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	index, err := random.Index(64, 1, 2)
	framework.Must(t, err)
	tag, err := name.NewTag(server.Listener.Addr().String() + "/shop:v1")
	framework.Must(t, err)
	login := remote.WithAuth(&authn.Basic{Username: "dana", Password: "right"})
	framework.Must(t, remote.WriteIndex(tag, index, login, remote.WithTransport(server.Client().Transport)))
	hash, err := index.Digest()
	framework.Must(t, err)

	proxy := httptest.NewServer(tunnelTo(server.Listener.Addr().String()))
	t.Cleanup(proxy.Close)
	authority := filepath.Join(t.TempDir(), "ca.crt")
	framework.Must(t, os.WriteFile(authority, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))

	operator := s.Server.Operator
	usual := operator.Env
	defer func() { operator.Env = usual }()
	operator.Env = append(slices.Clone(usual), "HTTPS_PROXY="+proxy.URL, "NO_PROXY=localhost", "SSL_CERT_FILE="+authority)
	s.WithOperatorFlags(t, "--registry-lookups=true")
	return hash.String()
}

func tunnelTo(address string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		upstream, err := net.Dial("tcp", address)
		if err != nil {
			return
		}
		defer upstream.Close()
		conn, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer conn.Close()
		_, _ = io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\n")
		go func() { _, _ = io.Copy(upstream, conn) }()
		_, _ = io.Copy(conn, upstream)
	}
}

// reportAsCRIO gives the Pod of a pin Job the status that the kubelet writes if CreateContainer fails.
func reportAsCRIO(t *testing.T, s *harness.Shop) {
	t.Helper()
	const status = `{"status": {"phase": "Pending", "containerStatuses": [{
		"name": "app", "image": "registry.example.com/shop:v1", "imageID": "", "ready": false, "started": false, "restartCount": 0,
		"state": {"waiting": {"reason": "CreateContainerError", "message": "container create failed: permission denied"}}}]}}`
	framework.Eventually(t, "the node reports CreateContainerError", func() error {
		pods, err := s.Admin.Resource("pods", s.Namespace).List(t.Context(), metav1.ListOptions{LabelSelector: v1alpha2.PinLabel})
		if err != nil || len(pods.Items) == 0 {
			return errors.Join(err, errors.New("there is no Pod"))
		}
		pod := pods.Items[0]
		node, _, _ := unstructured.NestedString(pod.Object, "spec", "nodeName")
		if node == "" {
			return errors.New("the Pod has no node")
		}
		kubelet := s.Impersonating(t, "admin", rest.ImpersonationConfig{
			UserName: "system:node:" + node, Groups: []string{"system:authenticated", "system:nodes", "system:masters"},
		})
		_, err = kubelet.Resource("pods", s.Namespace).
			Patch(t.Context(), pod.GetName(), types.MergePatchType, []byte(status), metav1.PatchOptions{}, "status")
		return err
	})
}

// TestTagsResolveOnCRIO has the Pod status of CRI-O, and a real registry. CRI-O itself does not run.
func TestTagsResolveOnCRIO(t *testing.T) {
	if harness.Oldest {
		t.Skip("it has no MutatingAdmissionPolicies")
	}
	harness.ExclusivePool.Join(t)
	s := harness.OpenShop(t)
	pinned := "registry.example.com/shop:v1@" + withRegistry(t, s)
	const keepPending = `has(object.metadata.labels) && 'countersign.dev/pin' in object.metadata.labels ||
		object.metadata.?name.orValue('') == 'made' ?
		[JSONPatch{op: "add", path: "/metadata/annotations", value: {"local.countersign.dev/unready": "true"}}] : []`
	s.MutateHere(t, "", "CREATE", keepPending, harness.OtherPod("a", "", "", ""), "local.countersign.dev/unready")
	s.Apply(t, framework.Admin, &corev1.ServiceAccount{
		Namespace: s.Namespace, Name: "shop",
		ImagePullSecrets: []corev1.LocalObjectReference{{Name: "pull"}},
	})

	t.Log("nothing may start, and the pull Secret is missing")
	s.Apply(t, "dev", s.ManifestInGit(t, "v1", harness.Set("spec.previewReplicas", int64(0)), harness.Set("spec.template.spec.serviceAccountName", "shop"),
		harness.Set("spec.template.spec.containers", []any{harness.FieldsOf{
			"name": "app", "image": "registry.example.com/shop:v1", "ports": []any{harness.FieldsOf{"name": "http", "containerPort": int64(8080)}},
			"readinessProbe": harness.FieldsOf{"tcpSocket": harness.FieldsOf{"port": "http"}},
		}})))
	reportAsCRIO(t, s)
	blocker := s.AwaitCondition(t, v1alpha2.ConditionStalled, v1alpha2.ReasonRequirementNotMet).Status.Blockers[0]
	if !strings.Contains(blocker.WaitingFor, "its registry denies access") || !strings.Contains(blocker.Advice, "Add the digest") {
		t.Errorf("the blocker is %+v", blocker)
	}

	t.Log("a retry finds the Secret, and the digest of the whole index")
	s.Apply(t, framework.Admin, &corev1.Secret{
		Namespace: s.Namespace, Name: "pull",
		Type: corev1.SecretTypeDockercfg,
		Data: map[string][]byte{corev1.DockerConfigKey: []byte(`{"registry.example.com": {"username": "dana", "password": "right"}}`)},
	})
	digest := s.AwaitCandidate(t)
	wantsNeverScaled(t, s, "blue")
	s.PromoteCandidate(t, digest)
	framework.Eventually(t, "only a Pod with that digest is left", func() error {
		pods := s.List(t, "pods")
		if len(pods) != 1 || !strings.Contains(fmt.Sprint(pods[0].Object["spec"]), pinned) {
			return fmt.Errorf("the Pods are %v", pods)
		}
		return nil
	})
}
