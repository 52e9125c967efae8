// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/cmd/kubectl-countersign/scaffold"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/test/benchmarks/stand"
	"github.com/countersign/countersign/test/framework"
)

const (
	// developer runs Helm.
	developer = "dev"
	// owner also has the role release-owner, and runs Helm only if the change deletes the Release.
	owner = "carol"
)

// approvers are the people who vote under each policy, in this order.
var approvers = map[string][]string{"light": {"dana", "mallory"}, "regulated": {"alice", "bob", "quinn"}}

// outsideDigest is what cluster.yaml adds to the images that need an exception of the policy.
var outsideDigest = "@sha256:" + strings.Repeat("0", 64)

// lab is the cluster with everything that the charts share.
type lab struct {
	as              map[string]client.Client
	admin           client.Client
	cache           cache.Cache
	kubeconfig, dir string
	operator        *stand.Part
	serverLog       string
	pairs           atomic.Int64

	mu sync.Mutex
	// newPods has the Pods that were created in each namespace, also those that lived only for a moment.
	newPods map[string][]*corev1.Pod
}

func newLab(ctx context.Context, s *stand.Stand, dir string) (l *lab, err error) {
	l = &lab{as: map[string]client.Client{}, kubeconfig: s.Plane.Kubeconfig(), dir: dir, newPods: map[string][]*corev1.Pod{}}
	for _, person := range append(identity.People(), identity.Person{Name: identity.Admin}) {
		l.as[person.Name], err = s.Client(person.Name)
		if err != nil {
			return nil, err
		}
	}
	l.serverLog = filepath.Join(s.Plane.Dir(), "logs", "kube-apiserver.log")
	l.operator = s.Operator
	l.admin = l.as[identity.Admin]
	for _, command := range []string{
		"create --filename=test/e2e/charts/cluster.yaml",
		"create clusterrolebinding charts:roles --clusterrole=role-writer --group=developers --group=product",
		"create clusterrolebinding charts:approvers --clusterrole=release-approver --group=developers --group=security",
		"create clusterrolebinding charts:editors --clusterrole=edit --group=product",
		"create clusterrolebinding charts:owners --clusterrole=release-owner --group=product",
	} {
		if err := framework.Kubectl(ctx, s.Plane, strings.Fields(command)...); err != nil {
			return nil, err
		}
	}

	config, err := s.Plane.Config(identity.Admin)
	if err != nil {
		return nil, err
	}
	config.WarningHandler = rest.NoWarnings{}
	l.cache, err = cache.New(config, cache.Options{Scheme: s.Scheme(), DefaultTransform: cache.TransformStripManagedFields()})
	if err != nil {
		return nil, err
	}
	go func() { _ = l.cache.Start(ctx) }() // each read reports its error
	l.cache.WaitForCacheSync(ctx)
	if err := onCreation(ctx, l.cache, &corev1.Pod{}, l.rememberPod); err != nil {
		return nil, err
	}
	provide := func(claim *corev1.PersistentVolumeClaim) { l.provideVolume(ctx, claim) }
	return l, onCreation(ctx, l.cache, &corev1.PersistentVolumeClaim{}, provide)
}

func onCreation[T client.Object](ctx context.Context, c cache.Cache, kind T, handle func(T)) error {
	informer, err := c.GetInformer(ctx, kind)
	if err != nil {
		return err
	}
	_, err = informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{AddFunc: func(object any) { handle(object.(T)) }})
	return err
}

func (l *lab) rememberPod(pod *corev1.Pod) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.newPods[pod.Namespace] = append(l.newPods[pod.Namespace], pod)
}

// takeNewPods returns the Pods that were created since the last call.
func (l *lab) takeNewPods(namespace string) []*corev1.Pod {
	l.mu.Lock()
	defer l.mu.Unlock()
	pods := l.newPods[namespace]
	delete(l.newPods, namespace)
	return pods
}

// countWebhookTimeouts returns how often the API server has got no answer from a webhook that Helm can call.
func (l *lab) countWebhookTimeouts() int {
	log, _ := os.ReadFile(l.serverLog) // without the log, no change is played again
	return bytes.Count(log, []byte("Failed calling webhook, ")) - bytes.Count(log, []byte("failing open deployment-status."))
}

// provideVolume does the work of a storage driver. Without a volume, the scheduler would not place the Pod.
func (l *lab) provideVolume(ctx context.Context, claim *corev1.PersistentVolumeClaim) {
	err := l.admin.Create(ctx, &corev1.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{Name: string(claim.UID)},
		Spec: corev1.PersistentVolumeSpec{
			ClaimRef:               &corev1.ObjectReference{Namespace: claim.Namespace, Name: claim.Name, UID: claim.UID},
			Capacity:               claim.Spec.Resources.Requests.DeepCopy(),
			AccessModes:            claim.DeepCopy().Spec.AccessModes,
			StorageClassName:       ptr.Deref(claim.Spec.StorageClassName, ""),
			PersistentVolumeSource: corev1.PersistentVolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: "/simulated"}},
		},
	})
	if err != nil {
		fmt.Printf("cannot create a volume for %s/%s: %v\n", claim.Namespace, claim.Name, err)
	}
}

// answerOnPorts lets all simulated Pods accept connections on the ports of some manifests, as the real containers would.
func answerOnPorts(manifests scaffold.Manifests) {
	for _, service := range scaffold.All[*corev1.Service](manifests) {
		for _, port := range service.Spec.Ports {
			go acceptConnections(cmp.Or(port.TargetPort.IntVal, port.Port))
		}
	}
	for _, object := range manifests {
		if template := templateOf(object); template != nil {
			for port := range declaredPorts(&template.Spec) {
				go acceptConnections(port)
			}
		}
	}
}

// acceptConnections runs until the process ends. Its network has only the loopback device.
func acceptConnections(port int32) {
	listener, err := net.Listen("tcp", fmt.Sprint(":", port))
	if err != nil {
		return // an earlier call listens
	}
	for {
		connection, err := listener.Accept()
		if err != nil {
			return
		}
		_ = connection.Close() // the operator only connects
	}
}
