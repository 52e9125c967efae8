#!/usr/bin/env bash
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Publishes a version to a registry: the image for all architectures, the chart, install.yaml, and the plugin
# for all platforms. Each gets a signature, and the image its bill of materials.
#
#   REGISTRY=registry.example.com/countersign VERSION=v0.1.0 COSIGN_KEY=cosign.key \
#     ADDRESS=https://example.com/countersign/v0.1.0 hack/release/publish.sh
#
# krew downloads the plugin from ADDRESS. Upload the files in dist/VERSION/plugin and dist/VERSION/manifests there.
# Log in before with "crane auth login". COSIGN_KEY can be a file or the URL of a key management system, and
# COSIGN_PASSWORD is its password.
#
# To try it with a registry on this machine, set INSECURE=1 and REGISTRY=127.0.0.1:5000/countersign, and run:
#   go tool -modfile=hack/tools/publish/go.mod crane registry serve --address 127.0.0.1:5000
set -euo pipefail
cd "$(dirname "$0")/../.."
: "${REGISTRY:?is the registry and path, such as registry.example.com/countersign}"
: "${VERSION:?is the version, such as v0.1.0}"
: "${ADDRESS:?is where krew can download the plugin, such as https://example.com/countersign/v0.1.0}"
: "${COSIGN_KEY:?is the key for signatures; create one with: cosign generate-key-pair}"
if ! grep -qxF "const Version = \"$VERSION\"" api/v1alpha2/version.go; then
  echo "This commit is not version $VERSION. Set the version in api/v1alpha2/version.go first (CONTRIBUTING.md)." >&2
  exit 1
fi
if [ -f "$COSIGN_KEY" ]; then COSIGN_KEY=$(realpath "$COSIGN_KEY"); fi
root=$PWD dist=$PWD/dist/$VERSION
plain=() insecure=() http=()
if [ -n "${INSECURE:-}" ]; then plain=(--plain-http) insecure=(--insecure) http=(--allow-http-registry); fi
tool() { (cd "$dist" && go tool -modfile="$root/hack/tools/publish/go.mod" "$@"); }
sign() { # with these two files, cosign contacts only the registry
  tool cosign sign --yes --key "$COSIGN_KEY" --signing-config "$root/hack/release/offline.json" \
    --trusted-root "$root/hack/release/no-authorities.json" "${http[@]}" "$1"
}

mkdir -p "$dist/image"
hack/run release/image --dir "$dist" --ref "$REGISTRY/operator:$VERSION"
tar -xf "$dist/countersign-image.tar" -C "$dist/image"
# The archive lists the image twice, by its tag and by its digest, and crane cannot choose one of them.
tool oras cp ${INSECURE:+--to-plain-http} --from-oci-layout "image:$VERSION" "$REGISTRY/operator:$VERSION"
image=$REGISTRY/operator@$(tool crane digest "${insecure[@]}" "$REGISTRY/operator:$VERSION")
# Others can only reproduce the digest of the build. Some container runtimes also refuse an index inside an index.
grep -qF "\"${image#*@}\"" "$dist/image/index.json" || { echo "The registry has $image, which is not the image that was built." >&2 && exit 1; }
tool oras attach "${plain[@]}" --artifact-type application/vnd.cyclonedx+json "$image" countersign.cdx.json:application/vnd.cyclonedx+json
sign "$image"

go -C hack/gen/chart run . -package "$dist" -version "${VERSION#v}" -image "$image"
go -C hack/gen/chart run helm.sh/helm/v4/cmd/helm push "${plain[@]}" "$dist/countersign-${VERSION#v}.tgz" "oci://$REGISTRY/charts"
sign "$REGISTRY/charts/countersign@$(tool crane digest "${insecure[@]}" "$REGISTRY/charts/countersign:${VERSION#v}")"

go -C hack/gen/chart run . -manifests "$dist/manifests" -image "$image"
hack/run release/krew -dir "$dist/plugin" -version "$VERSION" -address "$ADDRESS"
push_files() { # DIRECTORY NAME
  (cd "$1" && go tool -modfile="$root/hack/tools/publish/go.mod" oras push "${plain[@]}" "$REGISTRY/$2:$VERSION" ./*)
  sign "$REGISTRY/$2@$(tool crane digest "${insecure[@]}" "$REGISTRY/$2:$VERSION")"
}
push_files "$dist/manifests" manifests
push_files "$dist/plugin" kubectl-countersign
echo "Published $VERSION to $REGISTRY"
