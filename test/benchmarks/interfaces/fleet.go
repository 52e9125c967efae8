// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package interfaces

import (
	"fmt"
	"net/url"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/server/parallel"
	"github.com/countersign/countersign/test/benchmarks/testbed"
	"github.com/countersign/countersign/test/framework"
)

const (
	releasesPerNamespace = 10
	fleetLabel           = "fleet"
	// writers is the number of requests that the benchmark itself sends at once.
	writers = 8
)

// A fleet has Releases of one Pod each. They have its name as a label.
type fleet struct {
	*bench
	name     string
	releases []client.ObjectKey
}

// newFleet returns a fleet whose first versions await approval.
func (b *bench) newFleet(name string, n int) *fleet {
	f := &fleet{bench: b, name: name}
	var namespace string
	for i := range n {
		if i%releasesPerNamespace == 0 {
			namespace = b.newNamespace(fmt.Sprint(name, "-", i/releasesPerNamespace))
		}
		f.releases = append(f.releases, client.ObjectKey{Namespace: namespace, Name: workloadName(i)})
	}
	framework.Must(b.t, parallel.Each(writers, f.releases, func(key client.ObjectKey) error {
		return b.TryApply(b.t, framework.Developer, testbed.NewService(key.Namespace, key.Name))
	}))
	f.deploy(1)
	return f
}

func (f *fleet) deploy(version int) {
	framework.Must(f.t, parallel.Each(writers, f.releases, func(key client.ObjectKey) error {
		release := framework.NewRelease(key.Namespace, key.Name, "v1",
			framework.WithContainer(func(c *corev1.Container) { c.Image = image(version) }), framework.WithEnv("SEED", fmt.Sprint(f.seed)))
		release.Labels = map[string]string{fleetLabel: f.name}
		return f.TryApply(f.t, framework.Developer, release)
	}))
	f.awaitPhase(v1alpha2.PhaseAwaitingApproval)
}

// awaitPhase returns the Releases when all are in a phase.
func (f *fleet) awaitPhase(phase v1alpha2.Phase) []v1alpha2.Release {
	var list v1alpha2.ReleaseList
	framework.Eventually(f.t, "all Releases are "+string(phase), func() error {
		time.Sleep(time.Second) // each list takes CPU from the operator
		framework.Must(f.t, f.Client(f.t, framework.Admin).List(f.t.Context(), &list, client.MatchingLabels{fleetLabel: f.name}))
		for _, release := range list.Items {
			if release.Status.Phase != phase || release.Status.ObservedGeneration != release.Generation {
				return fmt.Errorf("Release %s/%s has %s", release.Namespace, release.Name, framework.Describe(&release))
			}
		}
		return nil
	})
	return list.Items
}

// approve approves each candidate, without the plugin.
func (f *fleet) approve() {
	framework.Must(f.t, parallel.Each(writers, f.awaitPhase(v1alpha2.PhaseAwaitingApproval), func(release v1alpha2.Release) error {
		app := &framework.App{Cluster: f.Cluster, Namespace: release.Namespace, Name: release.Name}
		return app.TryApprove(f.t, framework.QA, release.Status.Candidate.Digest)
	}))
}

func (b *bench) measureFleets() {
	for _, s := range sizes {
		b.newFleet(fmt.Sprint("fleet-", s), 30*int(s)).measure()
	}
}

func (f *fleet) measure() {
	input := fmt.Sprint(len(f.releases), " Releases")
	selector := []string{"-A", "-l", fleetLabel + "=" + f.name}
	get := f.kubectlGet(append([]string{"releases"}, selector...)...)
	timePlugin := func(args ...string) {
		f.table.add(args[0]+" -l", input, f.timePlugin(append(args, selector...)...), get)
	}
	timePlugin("status")
	timePlugin("diff")
	timePlugin("wait", "--for", "tested")
	f.measurePages(input, get)

	var digests []string
	for _, release := range f.awaitPhase(v1alpha2.PhaseAwaitingApproval) {
		digests = append(digests, release.Status.Candidate.Digest)
	}
	timePlugin("approve", "--digest", strings.Join(digests, ","))
	f.awaitPhase(v1alpha2.PhaseStable)
	inNamespace := fmt.Sprint(releasesPerNamespace, " of ", input)
	f.table.add("doctor of a namespace", inNamespace, f.timePlugin("doctor", "-n", f.releases[0].Namespace), get)
}

func (f *fleet) measurePages(input string, get baseline) {
	ui := f.startWebUI()
	defer ui.stop()
	f.table.add("inbox", input, ui.timePage(""), get)
	f.table.add("table of all Releases", input, ui.timePage("releases"), get)
	selected := url.Values{}
	for _, key := range f.releases[:len(f.releases)/15] {
		selected.Add("release", key.String())
	}
	f.table.add("page of several Releases", fmt.Sprint(len(selected["release"]), " Releases"), ui.timePage("several?"+selected.Encode()), get)
}

// measureCrash kills the operator in the middle of a mass promotion. Its successor has another name, so it waits for the Lease.
func (b *bench) measureCrash() {
	f := b.newFleet("crash", 100)
	f.approve()
	f.awaitPhase(v1alpha2.PhaseStable)
	f.deploy(2)
	recordsBefore := b.countSwitchRecords()

	f.approve()
	killed := time.Now()
	framework.Must(b.t, b.OperatorSupervisor.Restart(func() error {
		b.Operator.Args = append(b.Operator.Args, "--leader-identity=successor")
		return nil
	}))
	f.awaitPhase(v1alpha2.PhaseStable)

	all, err := framework.Requests(b.Plane.AuditLog())
	framework.Must(b.t, err)
	var switches []time.Duration
	for _, r := range framework.Between(all, framework.OperatorUser, killed.Add(time.Second), time.Now()) {
		if r.Verb == "patch" && r.Resource == "services" && !r.Disowns && !strings.HasSuffix(r.Name, "-preview") {
			switches = append(switches, r.Done.Sub(killed))
		}
	}
	if len(switches) == 0 {
		b.t.Fatalf("the operator had promoted all Releases before it was killed")
	}
	b.table.note("After a crash during %d promotions, the first Service changes after %.1f s, and the last one after %.1f s. "+
		"They leave %d records of switches.",
		len(f.releases), switches[0].Seconds(), switches[len(switches)-1].Seconds(), b.countSwitchRecords()-recordsBefore)
}

func (b *bench) countSwitchRecords() int {
	var records v1alpha2.AuditRecordList
	framework.Must(b.t, b.Client(b.t, framework.Admin).List(b.t.Context(), &records, client.MatchingLabels{v1alpha2.RecordTypeLabel: "Switch"}))
	return len(records.Items)
}
