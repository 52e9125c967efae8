#!/usr/bin/env bash
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Implements make install, deploy, undeploy and run, on the cluster of the current kubectl context.
set -euo pipefail
cd "$(dirname "$0")/.."

system=(--namespace countersign-system)
operator=deployment/countersign-operator

install() {
  kubectl apply --server-side -k config/crd
  # Unlike --for=condition, this also waits for a CRD that has no conditions yet.
  kubectl wait --for=jsonpath='{.status.acceptedNames.listKind}' -f config/crd/bases >/dev/null
  kubectl wait --for=condition=Established -f config/crd/bases >/dev/null
}

deploy() {
  kubectl kustomize config/default | sed "s|image: countersign.local/operator:v0.6.0|image: $1|" | kubectl apply --server-side -f -
  kubectl rollout status "${system[@]}" "$operator" deployment/countersign-webhook --timeout=5m
}

undeploy() { kubectl delete --ignore-not-found -k config/default; }

# The admission policies accept the operator's writes only from its ServiceAccount, so the process uses a token of that
# account. The webhook stays in the cluster, where the API server can reach it.
run() {
  replicas=$(kubectl get "${system[@]}" "$operator" -o jsonpath='{.spec.replicas}') ||
    { echo "The operator needs its webhook and admission policies. Run make deploy first." >&2 && exit 1; }
  context=$(kubectl config current-context)
  kubeconfig=$(mktemp)
  trap 'rm -f "$kubeconfig"; kubectl scale --context "$context" "${system[@]}" "$operator" --replicas="$replicas"' EXIT
  kubectl config view --minify --flatten >"$kubeconfig"
  token=$(kubectl create token "${system[@]}" countersign-operator --duration=8h)
  kubectl config --kubeconfig "$kubeconfig" set-credentials countersign-operator --token="$token" >/dev/null
  kubectl config --kubeconfig "$kubeconfig" set-context --current --user=countersign-operator >/dev/null
  kubectl scale "${system[@]}" "$operator" --replicas=0
  echo "Checks connect to Pod IPs, so they pass only if this machine can reach the Pod network."
  bin/countersign --kubeconfig="$kubeconfig" --webhook=false --health-probe-bind-address=0 "$@"
}

case ${1:-} in
install | deploy | undeploy | run) "$@" ;;
*) echo "usage: hack/deploy.sh install | deploy IMAGE | undeploy | run [FLAGS]" >&2 && exit 2 ;;
esac
