# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Functions for the hidden blocks that prepare the cluster. CONTRIBUTING.md explains them.

export PATH=$PWD/bin:$PATH

# stage creates a namespace with the sample policy and Service, and selects it for kubectl: stage
# NAMESPACE [PERSON]
stage() {
  namespace=$1
  for file in namespace people policy; do
    sed -e "s/namespace: shop/namespace: $1/" -e "s/\[shop\]/[$1]/" -e "s/name: shop$/name: $1/" "config/samples/$file.yaml" |
      kubectl --context admin apply -f - || return
  done
  kubectl --context admin -n "$1" wait --for=create releaseindex/releases --timeout=60s || return
  sed "s/namespace: shop/namespace: $1/" config/samples/service.yaml | kubectl --context dev apply -f - || return
  as "${2:-dev}"
}

# as selects the context of a person for kubectl: as PERSON
as() {
  kubectl config use-context "$1" && kubectl config set-context --current --namespace="$namespace"
}

# release applies the sample in another version and waits until people can vote on it. The second
# argument changes other words: release VERSION [SED-EXPRESSION]
release() {
  sed -e "s/namespace: shop/namespace: $namespace/" -e "s/demoapp:v1/demoapp:$1/" -e 's/observationSeconds: 20/observationSeconds: 1/' \
    -e "${2:-}" config/samples/release.yaml | kubectl --context dev apply -f - &&
    kubectl --context admin -n "$namespace" wait release shop --for=jsonpath='{.status.phase}'=AwaitingApproval --timeout=90s
}

# agree approves the candidate as alice and bob, and waits until it is active.
agree() {
  digest=$(kubectl --context admin -n "$namespace" get release shop -o jsonpath='{.status.candidate.digest}') || return
  for person in alice bob; do
    kubectl --context "$person" -n "$namespace" annotate release shop "countersign.dev/approve=$digest" || return
  done
  kubectl --context admin -n "$namespace" wait release shop --for=jsonpath='{.status.active.digest}'="$digest" --timeout=60s
}

# finish waits until the observation has ended.
finish() {
  kubectl --context admin -n "$namespace" wait release shop --for=jsonpath='{.status.phase}'=Stable --timeout=90s
}

# chart installs the output of helm create, with a worker and a migration hook, in a new namespace that has no policy:
# chart NAMESPACE. It also sets KUBECONFIG, for helm.
chart() {
  namespace=$1
  eval "$(hack/run cluster env)" &&
    make build &&
    go -C hack/gen/chart build -o "$PWD/bin/helm" helm.sh/helm/v4/cmd/helm &&
    rm -rf shop && helm create shop && cp test/e2e/docs/testdata/more.yaml shop/templates &&
    kubectl --context admin create namespace "$namespace" && as dev &&
    echo '{migration: {enabled: true}, image: {repository: countersign.local/demoapp, tag: v1}, service: {port: 8080}}' >production.yaml &&
    helm install shop ./shop --wait --values production.yaml
}

# serves waits until the Service of that chart answers with a version, and its worker runs that version: serves VERSION
serves() {
  address=$(kubectl get service shop -o jsonpath='{.spec.clusterIP}') deadline=$((SECONDS + 90))
  until hack/run cluster exec -- curl --silent --show-error --noproxy '*' "$address:8080" | grep "\"version\":\"$1\"" &&
    kubectl get deployment shop-mail-active -o jsonpath='{.spec.template.spec.containers[0].image}' | grep "demoapp:$1"; do
    [ $SECONDS -lt $deadline ] || return
    sleep 0.5
  done
  kubectl rollout status deployment/shop-mail-active --timeout=90s
}

# confirmed runs kubectl in a terminal, and answers its question with yes.
confirmed() {
  NO_COLOR=1 script --quiet --return --command "kubectl $*" /dev/null <<<y
}

# logged_helm runs helm, and keeps its warnings in helm.log.
logged_helm() {
  helm "$@" 2>helm.log
}
