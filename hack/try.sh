#!/bin/sh
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Installs Countersign into the kind, k3d or minikube cluster of the current context, with a sample
# and two people: the developer dev and the approver alice. It does not change your kubeconfig.
set -eu
cd "$(dirname "$0")/.."

fail() { echo "$*" >&2 && exit 1; }

for program in kubectl openssl; do
  command -v $program >/dev/null || fail "This command needs $program. Install it, and run the command again."
done
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT

# With a copy of the context, a change of context in another terminal cannot redirect later steps.
context=$(kubectl config current-context)
(umask 077 && kubectl config view --minify --flatten >"$dir/kubeconfig")
export KUBECONFIG="$dir/kubeconfig"

# Anybody can rename a context, so the nodes tell which tool created the cluster.
nodes=$(kubectl get nodes -o jsonpath='{range .items[*]}{.spec.providerID}{"\n"}name={.metadata.name}{"\n"}minikube={.metadata.labels.minikube\.k8s\.io/name}{"\n"}{end}')
found=$(echo "$nodes" | sed -n \
  -e 's|^kind://[^/]*/\([^/]*\)/.*|kind \1|p' \
  -e 's|^name=k3d-\(.*\)-server-[0-9]*$|k3d \1|p' \
  -e 's|^minikube=\(..*\)|minikube \1|p' | sed -n 1p)
tool=${found%% *} cluster=${found#* }
[ -n "$tool" ] || fail "Context $context is not a cluster of kind, k3d or minikube, so nothing was installed. Select such a cluster with kubectl config use-context, or follow docs/getting-started/installation.md."
command -v "$tool" >/dev/null || fail "Context $context is a cluster of $tool, but $tool is not on the PATH. Install it, and run the command again."

echo "--- Building the operator and the plugin, which takes some minutes the first time"
repository=countersign.local/operator tag=try-$(date +%s) # with a new tag, a second run replaces the Pods
hack/run cluster image build . "$repository:$tag" --output "$dir/operator.tar" >/dev/null
go build -o bin/kubectl-countersign ./cmd/kubectl-countersign
helm=$(command -v helm) || { helm=$dir/helm && go -C hack/gen/chart build -o "$helm" helm.sh/helm/v4/cmd/helm; }

echo "--- Loading the image into $tool cluster $cluster"
case $tool in
kind) kind load image-archive "$dir/operator.tar" --name "$cluster" ;;
k3d) k3d image import "$dir/operator.tar" --cluster "$cluster" ;;
minikube) minikube image load "$dir/operator.tar" --profile "$cluster" ;;
esac

echo "--- Installing Countersign: one member of group qa has to approve each release in namespace shop"
kubectl apply -f config/samples/namespace.yaml
"$helm" upgrade --install countersign charts/countersign --namespace countersign-system --create-namespace --wait \
  --set "image.repository=$repository,image.tag=$tag,image.pullPolicy=Never,platform=certificates" \
  --set 'firstPolicy.namespaces={shop},firstPolicy.groups={qa}' >/dev/null ||
  fail "Helm could not install Countersign. If Helm timed out, see why: kubectl describe pods -n countersign-system"

echo "--- Creating the developer dev, and alice in group qa"
hack/people.sh dev:developers alice:qa >/dev/null
kubectl apply -f config/samples/people.yaml
rm -f bin/kubeconfig
cp "$KUBECONFIG" bin/kubeconfig

echo "--- Applying config/samples/nginx.yaml as dev"
tries=0 # the API server can need a few seconds to reach the new webhook
# A dry run, because the Deployment would start without approval if only its Release failed.
until kubectl --context dev apply --dry-run=server -f config/samples/nginx.yaml >/dev/null 2>"$dir/errors"; do
  [ $((tries += 1)) -lt 30 ] || fail "$(cat "$dir/errors")"
  sleep 2
done
kubectl --context dev apply -f config/samples/nginx.yaml

cat <<'EOT'

Countersign is running. When the Pods of nginx are ready, Release shop waits for Alice. To approve it:

  export KUBECONFIG=$PWD/bin/kubeconfig PATH=$PATH:$PWD/bin
  kubectl get release shop -n shop
  kubectl countersign approve shop -n shop --context alice
EOT
