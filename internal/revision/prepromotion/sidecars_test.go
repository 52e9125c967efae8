// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package prepromotion

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/api/v1alpha2"
)

func TestTheCommandWaitsForItsSidecars(t *testing.T) {
	const named = "ports: [{name: db, containerPort: 5432}], "
	for name, c := range map[string]struct {
		proxy, want string
		skip        []string
	}{
		"a startup probe": {proxy: "startupProbe: {tcpSocket: {port: 5432}}", want: "startupProbe: {tcpSocket: {port: 5432}}"},
		"a named port":    {proxy: named + "startupProbe: {httpGet: {port: db}}", want: "startupProbe: {httpGet: {port: 5432}}"},
		"a command":       {proxy: "startupProbe: {exec: {command: [ok]}}", want: "startupProbe: {exec: {command: [ok]}}"},
		"a hook": {
			proxy: named + "lifecycle: {postStart: {httpGet: {port: db}}}", want: "lifecycle: {postStart: {httpGet: {port: 5432}}}",
		},
		"other probes":               {proxy: "readinessProbe: {tcpSocket: {port: 1}}, livenessProbe: {tcpSocket: {port: 1}}"},
		"a probe of the application": {proxy: "startupProbe: {httpGet: {port: 8080}}"},
		"a skipped sidecar":          {proxy: "startupProbe: {tcpSocket: {port: 5432}}", skip: []string{"proxy"}},
	} {
		parse := func(text string) (pod corev1.PodSpec) {
			if err := yaml.UnmarshalStrict([]byte(text), &pod); err != nil {
				t.Fatal(err)
			}
			return pod
		}
		pod := parse("containers: [{name: proxy, " + c.proxy + "}, {name: app, ports: [{containerPort: 8080}], startupProbe: {}}]")
		want := parse("{containers: [{name: app}], initContainers: [{name: proxy, restartPolicy: Always, " + c.want + "}]}")
		if c.skip != nil {
			want.InitContainers = nil
		}
		convertToJobPod(&pod, 1, &v1alpha2.PrePromotionJob{SkipInitContainers: c.skip})
		if !equality.Semantic.DeepEqual(pod.InitContainers, want.InitContainers) || !equality.Semantic.DeepEqual(pod.Containers, want.Containers) {
			t.Errorf("%s: the Job has %+v and %+v", name, pod.InitContainers, pod.Containers)
		}
	}
}
