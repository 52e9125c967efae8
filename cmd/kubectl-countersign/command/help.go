// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package command

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/cli-runtime/pkg/genericclioptions"
)

// example is a command line for the help. arguments follow the words kubectl countersign.
type example struct{ purpose, arguments string }

// examples appear in the help of the command that they run. The first ones also appear in the help of its parents.
var examples = []example{
	{"See what Release shop waits for, and who can approve", "status shop -n prod"},
	{"Read what an approval would change", "diff shop -n prod"},
	{"Read the changes, and approve them", `approve shop -n prod -m "CHG-481, tested in staging"`},
	{"List the Releases of all namespaces", "status -A"},
	{"Read the changes of all Releases of an application", "diff -l app.kubernetes.io/part-of=shop"},
	{"Approve all Releases of an application, in two clusters", "approve -l app.kubernetes.io/part-of=shop --contexts prod,dr"},
	{"Write the Release for the running Helm release shop, with checks of two routes", "init shop -n prod --route / --route /products"},
	{"Write the Release for rendered manifests, and choose its name", "init -f rendered.yaml --name shop"},
	{"See who approved the latest versions", "history shop"},
	{"See who must approve in namespace prod", "policies -n prod"},
	{"Check the gate, and whether you can approve Release shop", "doctor shop"},
	{"In a pipeline, fail on any warning about namespace prod", "doctor -n prod --strict"},
	{"Before an installation, check the cluster and what a policy would deny", "doctor -n prod --policy policy.yaml"},
	{"Test CheckTemplate change-ticket against Release shop, before a policy requires it", "try shop --template change-ticket -n prod"},
	{"In a pipeline, wait until the new version only needs its approvals", "wait shop --for tested --timeout 10m"},
	{"Wait until all Releases of an application are promoted", "wait -l app.kubernetes.io/part-of=shop"},
	{"Reject the candidate, with a reason", `reject shop -m "It uses the test URL for payments"`},
	{"Withdraw your approval or rejection", "withdraw shop"},
	{"Promote a fix during an outage", `break-glass shop --ticket INC-7 --reason "Payments fail"`},
	{"Read what a colleague promoted with break-glass, and review it", "break-glass review shop --verdict justified"},
	{"Use break-glass for a Release that is named review", `break-glass release/review --ticket INC-7 --reason "Payments fail"`},
	{"Open Release shop in the web UI", "web shop"},
	{"Export the cluster's audit trail to a directory", "audit export ./archive"},
	{"List the changes of a quarter in namespace prod", "audit list ./archive -n prod --from 2027-01-01 --to 2027-03-31"},
	{"Report the DORA metrics and approval times of a year", "audit report ./archive --from 2027-01-01 --to 2027-12-31"},
	{"Show the evidence of the third switch of Release shop", "audit show ./archive prod/shop 3"},
	{"In a pipeline, attest the authors of the rendered manifests", "attest --key env://SIGNING_KEY --manifests rendered.yaml -n prod"},
	{"Compare the versions of the plugin and the operator", "version"},
	{"Roll back to the previous version", "rollback shop"},
	{"Return to the version that was rolled back by mistake", "reinstate shop"},
	{"Skip the rest of the observation period for a hotfix", "end-observation shop"},
	{"Restart the active Pods, without a new version", "restart shop"},
	{"Run the CronJob shop-invoices now", "run shop --cronjob shop-invoices"},
	{"Confirm all Releases after the restore of a backup", "restore -A"},
	{"Follow the logs of the active Pods", "logs shop -f"},
	{"Print the logs of one workload", "logs shop --workload shop-api"},
	{"See why the candidate crashes", "logs shop --candidate --previous"},
	{"Return to plain Deployments, without losing a request", "leave shop"},
	{"Return all applications of the cluster, before you uninstall Countersign", "leave -A"},
	{"Stop the candidate, and keep the active version", "abort shop"},
	{"Test the candidate again, after a database was down", "retry shop"},
	{"Stop promotions of Release shop", "pause shop"},
	{"Allow promotions of Release shop again", "resume shop"},
}

// maxExamples limits the examples in the help of one command.
const maxExamples = 3

// addExamples gives each command below root its examples.
func addExamples(root *cobra.Command) {
	texts := map[*cobra.Command][]string{}
	for _, e := range examples {
		cmd, _, _ := root.Find(strings.Fields(e.arguments)) // a test parses each example
		for ; cmd != nil && len(texts[cmd]) < maxExamples; cmd = cmd.Parent() {
			texts[cmd] = append(texts[cmd], "  # "+e.purpose+"\n  kubectl countersign "+e.arguments)
			cmd.Example = strings.Join(texts[cmd], "\n\n")
		}
	}
}

// AddKubectlFlags adds the flags with which kubectl connects to a cluster. The help lists only the two that people often need,
// but shell completion offers all of them.
func AddKubectlFlags(root *cobra.Command, flags *genericclioptions.ConfigFlags) {
	ofKubectl := pflag.NewFlagSet("kubectl", pflag.ContinueOnError)
	flags.AddFlags(ofKubectl)
	root.PersistentFlags().AddFlagSet(ofKubectl)

	printUsage := root.UsageFunc()
	root.SetUsageFunc(func(cmd *cobra.Command) error {
		ofKubectl.VisitAll(func(flag *pflag.Flag) { flag.Hidden = flag.Name != "namespace" && flag.Name != "context" })
		if err := printUsage(cmd); err != nil {
			return err
		}
		cmd.Println("\nThe other flags of kubectl for a connection also work, such as --kubeconfig. To list them: kubectl options")
		return nil
	})
}
