#!/usr/bin/env bash
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Builds or renders one service, and attests the result. The pipeline runs this script twice, on two machines:
#
#   signer.sh build DIRECTORY    runs the developers' Dockerfile or templates, and cannot use a key
#   signer.sh sign DIRECTORY     signs the result in DIRECTORY, and runs nothing that developers wrote
#
# The caller chooses SERVICE and SUBJECT (image or manifests), and for an own build DIGEST and TAG. Everything
# else comes from settings.sh and services/SERVICE.json, which only the platform team can change.
set -euo pipefail
shopt -s inherit_errexit

here=$(dirname "$(realpath "$0")")
source "$here/settings.sh"
step=$1
built=$(realpath -m "$2")
server=${GITHUB_SERVER_URL:-$CI_SERVER_URL}
work=$(realpath "$(mktemp -d)")
trap 'rm -rf "$work"' EXIT
cd /

fail() {
  echo "Error: $*" >&2
  exit 1
}

# try runs a function, and goes on if it fails. In the head of an if, Bash would ignore errors within that function.
failures=0
try() {
  "$@" &
  wait $! || failures=$((failures + 1))
}

setting() { jq --raw-output "$1" "$service_file"; }

git_with_token() {
  GIT_TOKEN=$1 git -c credential.helper= -c 'credential.helper=!f() { echo username=signer; echo "password=$GIT_TOKEN"; }; f' "${@:2}"
}

in_source() { GIT_LITERAL_PATHSPECS=1 git -C "$work/source.git" "$@"; }

read_service() {
  [[ $SERVICE =~ ^[a-z0-9][a-z0-9-]*$ && -f $here/services/$SERVICE.json ]] ||
    fail "the signer does not know this service. Ask the platform team to add it."
  [[ $SUBJECT =~ ^(image|manifests)$ ]] || fail "the subject must be image or manifests."
  service_file=$here/services/$SERVICE.json
  repository=$(setting ".$SUBJECT.repository")
  own_build=$(setting ".$SUBJECT.ownBuild == true")
  # GitLab does not say who has triggered a pipeline. There, a caller can only request the head of main.
  [ "${GITHUB_REPOSITORY:-$repository}" = "$repository" ] || fail "only $repository may ask for the $SUBJECT of $SERVICE."
}

# The clone has no working tree. So no build can read a file by accident, and no committed file can pose as a result.
# It has no tags either, because Git would prefer a tag with the name main to the branch.
clone_source() {
  git_with_token "$1" clone --quiet --bare --no-tags --single-branch --branch main "$server/$repository.git" "$work/source.git"
  head_of_main=$(in_source rev-parse main)
  commit=$(in_source rev-parse --verify --end-of-options "$2^{commit}")
  in_source merge-base --is-ancestor "$commit" main || fail "commit $commit is not on the branch main."
  in_source update-ref refs/heads/main "$commit"
  # A .gitattributes outside of the attested paths could otherwise remove or rewrite files within them.
  mkdir -p "$work/source.git/info"
  echo '* -export-ignore -export-subst -text -ident -filter -working-tree-encoding' >"$work/source.git/info/attributes"
}

# select_paths sets the paths that are both exported and attested. An empty list stands for the whole repository.
select_paths() {
  mapfile -t paths < <(setting "$1.paths[]?")
  if [ "$own_build" = true ] && [ ${#paths[@]} != 0 ]; then
    fail "an own build can read the whole repository. Ask the platform team to remove paths from services/$SERVICE.json."
  fi
}

# export_paths writes the selected paths of a commit into $work/export, and nothing else.
export_paths() {
  rm -rf "$work/export"
  mkdir "$work/export"
  in_source archive "$1" -- "${paths[@]}" | tar --extract --directory "$work/export"
  in_source ls-tree -r "$1" -- "${paths[@]}" | sed -n 's/^160000 [^\t]*\t/Warning: the export lacks the files of submodule /p' >&2
  find "$work/export" -type l -print0 | while IFS= read -r -d '' link; do
    # realpath would take a link for a plain file if it cannot read the link.
    [ -L "$link" ] || fail "the path of a symbolic link is too long. Shorten it: $(cut -c 1-200 <<<"${link#"$work/export/"}")"
    [[ $(realpath -m "$link")/ == "$work/export/"* ]] ||
      fail "the symbolic link ${link#"$work/export/"} leaves the repository. Replace it with a file."
  done
}

# The first job

build_image() {
  select_paths .image
  if [ "$own_build" = true ]; then
    [ -n "${DIGEST:-}" ] || fail "$SERVICE has its own build, so pass the digest of its image."
    echo "$DIGEST" >"$built/digest"
    echo "${TAG:-$commit}" >"$built/tag"
    return
  fi
  [ -z "${DIGEST:-}${TAG:-}" ] || fail "the signer builds $SERVICE itself. Remove digest and tag, or ask the platform team for ownBuild."

  local name tag
  name=$(setting .image.name)
  tag=$(in_source rev-list --first-parent --count "$commit")-${commit:0:12} # an image bot can sort by the number
  export_paths "$commit"
  export REGISTRY_AUTH_FILE=$work/registry.json
  buildah login --username "$REGISTRY_USERNAME" --password-stdin "${name%%/*}" <<<"$REGISTRY_PASSWORD"
  buildah build --tag "$name:$tag" --file "$work/export/$(setting '.image.dockerfile // "Dockerfile"')" \
    "$work/export/$(setting '.image.context // "."')"
  buildah push --digestfile "$built/digest" "$name:$tag"
  echo "$tag" >"$built/tag"
}

# render_commit TARGET COMMIT. Without Git and with a proxy that does not exist, kustomize cannot fetch a remote base.
render_commit() {
  local command nowhere=http://127.0.0.1:1
  read -r -a command <<<"$(setting ".targets[$1].render")"
  export_paths "$2"
  env --ignore-environment --chdir "$work/export" HOME=/nonexistent PATH=/nonexistent HTTP_PROXY=$nowhere HTTPS_PROXY=$nowhere \
    "$(command -v "${command[0]}")" "${command[@]:1}" >"$work/rendered.yaml"
  mv "$work/rendered.yaml" "$built/$1/$2.yaml"
}

# The earlier commits show whether a bot has changed only images. The second job fails if the latest commit is missing.
build_manifests() {
  for target in $(setting '.targets | keys[]'); do
    select_paths ".targets[$target]"
    mkdir "$built/$target"
    for change in $(in_source rev-list --first-parent --max-count "$RENDERED_COMMITS" "$commit" -- "${paths[@]}"); do
      echo "Rendering commit $change for $(folder_of "$target")"
      try render_commit "$target" "$change"
    done
  done
}

build() {
  clone_source "$READ_TOKEN" "${GITHUB_SHA:-main}"
  mkdir "$built"
  echo "$commit" >"$built/commit"
  cp "$service_file" "$built/service.json"
  "build_$SUBJECT"
}

# The second job

folder_of() { setting ".targets[$1] | .cluster + \"/\" + .namespace"; }

# Vault decides by the claims in ID_TOKEN whether this job may sign.
log_in_to_vault() {
  local answer tokens
  export VAULT_ADDR VAULT_TOKEN TRANSIT_SECRET_ENGINE_PATH=signer-keys
  answer=$(jq --null-input '{role: "signer", jwt: env.ID_TOKEN}' |
    curl --silent --show-error --fail-with-body --data @- "$VAULT_ADDR/v1/auth/signer/login") ||
    fail "cannot log in to Vault, which admits only a push to main: $answer"
  VAULT_TOKEN=$(jq --raw-output .auth.client_token <<<"$answer")
  tokens=$(curl --silent --show-error --fail --header @- "$VAULT_ADDR/v1/signer-tokens/git" <<<"X-Vault-Token: $VAULT_TOKEN")
  read_token=$(jq --raw-output .data.read <<<"$tokens")
  publish_token=$(jq --raw-output .data.publish <<<"$tokens")
}

# write_statements FLAG... queries the Git host for who wrote and who reviewed the selected paths.
write_statements() {
  GITHUB_TOKEN=$read_token GITLAB_TOKEN=$read_token GITEA_TOKEN=$read_token kubectl-countersign attest --statement \
    --checkout "$work/source.git" "${ATTEST_FLAGS[@]}" "${paths[@]/#/--path=}" "$@" >"$work/statements"
}

# sign_statements KEY prints a ConfigMap without a namespace. The operator reads the newest ConfigMaps, so new content gets a new name.
sign_statements() {
  local name
  name=attestation-$SERVICE-$(jq .subject "$work/statements" | sha256sum | cut -c 1-12)
  while IFS= read -r statement; do
    printf '%s' "$statement" >"$work/statement.json"
    cosign attest-blob --yes --key "hashivault://$1" --signing-config "$work/offline.json" --trusted-root "$work/root.json" \
      --statement "$work/statement.json" --bundle "$work/bundle.json" </dev/null >/dev/null
    gzip <"$work/bundle.json" | base64 --wrap 0
    echo
  done <"$work/statements" | jq --null-input --raw-input --arg name "$name" '{
    apiVersion: "v1", kind: "ConfigMap", metadata: {name: $name, labels: {"countersign.dev/attestation": "true"}},
    binaryData: [inputs] | with_entries(.key |= "attestation-\(. + 1).json.gz")}'
}

# add_to_target TARGET FILE takes the ConfigMap in $work/signed.json.
add_to_target() {
  local folder
  folder=$(folder_of "$1")
  mkdir -p "$work/signed/$folder"
  jq --arg namespace "${folder#*/}" '.metadata.namespace = $namespace' "$work/signed.json" >"$work/signed/$folder/$2"
}

sign_image() {
  local digest tag key=images
  digest=$(<"$built/digest")
  tag=$(<"$built/tag")
  [[ $digest =~ ^sha256:[0-9a-f]{64}$ && $tag =~ ^[A-Za-z0-9_][A-Za-z0-9_.-]*$ ]] || fail "the digest or the tag is not valid."
  # An own build can name any digest. So it has another key, and each policy can choose whether it trusts that key.
  if [ "$own_build" = true ]; then key=own-builds; fi
  select_paths .image
  write_statements --image "$(setting .image.name):$tag@$digest"
  sign_statements "$key" >"$work/signed.json"
  for target in $(setting '.targets | keys[]'); do
    add_to_target "$target" "$SERVICE-image-${digest#sha256:}.yaml"
  done
}

sign_target() {
  local folder rendered foreign
  folder=$(folder_of "$1")
  select_paths ".targets[$1]"
  if [ -n "$(in_source rev-list --first-parent -1 "$commit..$head_of_main" -- "${paths[@]}")" ]; then
    echo "Skipping $folder, because a later commit has changed its manifests."
    return
  fi
  rendered=$built/$1/$(in_source rev-list --first-parent -1 "$commit" -- "${paths[@]}").yaml
  [ -f "$rendered" ] || fail "the manifests for $folder did not render; see the log of the job build." \
    "A rendering has no network, and can read only: ${paths[*]:-the repository}"
  write_statements --namespace "${folder#*/}" --manifests "$rendered" --rendered-commits "$built/$1"

  # Otherwise, one team could attest the Release of another team.
  foreign=$(jq --raw-output --slurpfile service "$service_file" --arg name "$SERVICE" --arg prefix "release:${folder#*/}/" \
    '[.subject[].name] - ($service[0].manifests.releases // [$name] | map($prefix + .)) | .[]' "$work/statements")
  [ -z "$foreign" ] || fail "$foreign does not belong to $SERVICE. Ask the platform team to add it to services/$SERVICE.json."

  sign_statements "manifests-${folder%/*}" >"$work/signed.json"
  add_to_target "$1" "$SERVICE-manifests.yaml"
}

# A broken overlay for staging must not hold up production.
sign_manifests() {
  for target in $(setting '.targets | keys[]'); do
    try sign_target "$target"
  done
}

# Other services publish at the same time, so a push can fail.
publish() {
  for _ in {1..10}; do
    rm -rf "$work/attestations"
    git_with_token "$publish_token" clone --quiet --depth 1 "$server/$ATTESTATIONS.git" "$work/attestations"
    cp -R "$work/signed/." "$work/attestations"
    git -C "$work/attestations" add --all
    git -C "$work/attestations" -c user.name=signer -c user.email=signer@example.com \
      commit --quiet --allow-empty --message "Attest the $SUBJECT of $SERVICE at $commit"
    if git_with_token "$publish_token" -C "$work/attestations" push --quiet; then return; fi
    sleep $((RANDOM % 5))
  done
  fail "cannot push to $ATTESTATIONS."
}

sign() {
  cmp --silent "$service_file" "$built/service.json" || fail "services/$SERVICE.json has changed since the build. Run all jobs again."
  log_in_to_vault
  clone_source "$read_token" "${GITHUB_SHA:-$(<"$built/commit")}"
  cosign signing-config create --out "$work/offline.json" # with these two files, cosign does not contact Sigstore
  cosign trusted-root create --out "$work/root.json"
  "sign_$SUBJECT"
  if [ -d "$work/signed" ]; then publish; fi
  [ "$failures" = 0 ]
}

read_service
case $step in
build) build ;;
sign) sign ;;
*) fail "the first argument must be build or sign." ;;
esac
