# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Makes a new local cluster look like one of kind, to test `make try` without a container engine. The
# node has no registry, so the demo application gets the name and the port of nginx.

imitation=$PWD/bin/imitation
mkdir -p "$imitation"
cat >"$imitation/kind" <<'EOT'
#!/bin/sh
[ "$1 $2 $4 $5" = "load image-archive --name imitation" ] || exit 2
exec ctr --address /run/countersign/containerd.sock --namespace k8s.io images import --all-platforms --digests - <"$3"
EOT
chmod +x "$imitation/kind"
go -C hack/gen/chart build -o "$imitation/helm" helm.sh/helm/v4/cmd/helm || return

hack/run cluster down && hack/run cluster up || return
kubectl patch node node-1 -p '{"spec": {"providerID": "kind://docker/imitation/node-1"}}' || return
(cd hack && ./run cluster image build ./cluster/images/demoapp nginx:1.28 --env ADDRESS=:80 --output "$imitation/nginx.tar") || return
hack/run cluster image import "$imitation/nginx.tar" || return

# The imitation of kind needs the socket of containerd, which exists only inside the cluster. bin/kubectl would
# ignore KUBECONFIG.
rm bin/kubectl
make() { hack/run cluster exec -- sh -c 'PATH=$0:$PATH exec make "$@"' "$imitation" "$@"; }
kubectl() { hack/run cluster exec -- env "KUBECONFIG=$KUBECONFIG" kubectl "$@"; }
