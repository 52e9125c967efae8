// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Command argocd runs the unchanged application controller and repo server of Argo CD. Argo CD's own
// main package also has its web server and its command line, which would make the build much longer.
//
// The command "press" does what a button of the web server does, with Argo CD's code for Lua actions.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"

	controller "github.com/argoproj/argo-cd/v3/cmd/argocd-application-controller/commands"
	reposerver "github.com/argoproj/argo-cd/v3/cmd/argocd-repo-server/commands"
	"github.com/argoproj/argo-cd/v3/pkg/apis/application/v1alpha1"
	"github.com/argoproj/argo-cd/v3/util/kube"
	"github.com/argoproj/argo-cd/v3/util/lua"
	"github.com/argoproj/argo-cd/v3/util/settings"
	jsonpatch "github.com/evanphx/json-patch"
	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
)

func main() {
	root := &cobra.Command{Use: "argocd", SilenceUsage: true}
	root.AddCommand(controller.NewCommand(), reposerver.NewCommand(), &cobra.Command{
		Use: "press API-VERSION KIND NAMESPACE NAME BUTTON", Args: cobra.ExactArgs(5),
		RunE: func(cmd *cobra.Command, args []string) error {
			return press(cmd.Context(), schema.FromAPIVersionAndKind(args[0], args[1]), args[2], args[3], args[4])
		},
	})
	if root.Execute() != nil {
		os.Exit(1)
	}
}

// press runs an action on an object, with the account of $KUBECONFIG. It fails if Argo CD does not offer the button.
func press(ctx context.Context, kind schema.GroupVersionKind, namespace, name, button string) error {
	config, err := clientcmd.BuildConfigFromFlags("", os.Getenv("KUBECONFIG"))
	if err != nil {
		return err
	}
	overrides, err := settings.NewSettingsManager(ctx, kubernetes.NewForConfigOrDie(config), "argocd").GetResourceOverrides()
	if err != nil {
		return err
	}
	kubectl, machine := kube.NewKubectl(), lua.VM{ResourceOverrides: overrides}
	live, err := kubectl.GetResource(ctx, config, kind, name, namespace)
	if err != nil {
		return err
	}
	discovery, err := machine.GetResourceActionDiscovery(live)
	if err != nil {
		return err
	}
	offered, err := machine.ExecuteResourceActionDiscovery(live, discovery)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(offered, func(a v1alpha1.ResourceAction) bool { return a.Name == button && !a.Disabled }) {
		return fmt.Errorf("the button %s is not offered", button)
	}
	action, err := machine.GetResourceAction(live, button)
	if err != nil {
		return err
	}
	before, err := json.Marshal(live)
	if err != nil {
		return err
	}
	results, err := machine.ExecuteResourceAction(live, action.ActionLua, nil)
	if err != nil {
		return err
	}
	if len(results) != 1 || results[0].K8SOperation != lua.PatchOperation {
		return fmt.Errorf("the button %s does more than change its object", button)
	}
	after, err := json.Marshal(results[0].UnstructuredObj)
	if err != nil {
		return err
	}
	patch, err := jsonpatch.CreateMergePatch(before, after)
	if err != nil {
		return err
	}
	_, err = kubectl.PatchResource(ctx, config, kind, name, namespace, types.MergePatchType, patch)
	return err
}
