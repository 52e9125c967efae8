#!/usr/bin/env bash
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Checks formatting, the style of Go, the English of docs, messages and comments, and that all generated
# files are up to date. --part NAME runs only the function of that name.
set -euo pipefail
cd "$(dirname "$0")/.."

modules=(. hack test)
aside=$(mktemp -d)
trap 'rm -rf "$aside"' EXIT

# same compares a generated file or directory with a new one.
same() { diff -ru "$1" "$2" || { echo "$1 is outdated; run: make generate manifests"; exit 1; }; }

vale() { CGO_ENABLED=1 go -C hack/tools/prose tool vale --config=.vale.ini --output=line "$@"; } # its parsers are written in C

prose_of_docs() {
  vale ../../../{README,SECURITY,ARCHITECTURE,CONTRIBUTING,CHANGELOG}.md ../../../{docs,test/README.md} ||
    { echo 'these sentences are hard to read; see CONTRIBUTING.md, "Writing style"'; exit 1; }
}

prose_of_go() {
  git ls-files '*.go' | grep -vE '^(hack|test)/|_test.go$|zz_generated' | sed 's|^|../../../|' | xargs go -C hack/tools/prose run . >"$aside/go.md"
  vale "$aside/go.md" | while IFS=: read -r _ line _ _ message; do
    echo "$(sed -n "$((line - 2))p" "$aside/go.md") $message" # the Go file and its line
  done
}

workflows() { # without shellcheck and pyflakes, so that the result is the same on each machine
  go -C hack/tools tool actionlint -shellcheck= -pyflakes= "$PWD"/config/samples/pipelines/github/*.yaml "$PWD"/.github/workflows/*.yaml \
    "$PWD"/config/samples/directory/people.yaml
  grep -qF "stage: [$(.ci/run --list | sed 's/ /, /g')]" .github/workflows/test.yaml ||
    { echo "the stages in .github/workflows/test.yaml differ from those of .ci/run"; exit 1; }
  for suite in $(cd test/e2e && echo */ | tr -d /); do
    [ "$suite" = smoke ] || grep -q "SUITE=$suite" .github/workflows/scheduled.yaml ||
      { echo "no workflow runs the suite $suite; add it to .github/workflows/scheduled.yaml"; exit 1; }
  done
  for module in $(git ls-files '*/go.mod' | xargs -n 1 dirname); do
    grep -qxF "  - /$module" .github/dependabot.yml ||
      { echo "nothing updates the module in $module; add it to .github/dependabot.yml"; exit 1; }
  done
}

macos() { hack/run verify/typecheck darwin/arm64 "${modules[@]}"; }

api() {
  hack/gen/crd/generate.sh "$aside/crd"
  go -C hack tool controller-gen object:headerFile=boilerplate.go.txt paths=../api/... output:object:dir="$aside/api"
  same config/crd/bases "$aside/crd"
  same api/v1alpha2/zz_generated.deepcopy.go "$aside/api/zz_generated.deepcopy.go"
  hack/gen/reference/api/generate.sh "$aside/api.md"
  same docs/reference/api.md "$aside/api.md"
}

chart() {
  go -C hack/gen/chart vet ./... # the linter does not enter modules of their own
  go -C hack/gen/chart run . -into "$aside/install"
  for file in $(cd "$aside/install" && find . -type f); do
    same "$file" "$aside/install/$file"
  done
}

lint() {
  unformatted=$(git ls-files '*.go' | xargs gofmt -l)
  if [ -n "$unformatted" ]; then
    printf 'not formatted; run gofmt -w on:\n%s\n' "$unformatted"
    exit 1
  fi
  git ls-files --cached --others --exclude-standard '*.go' | xargs hack/run verify/style
  for module in "${modules[@]}"; do
    echo "linting the module in $module"
    go -C "$module" vet ./...
    go -C "$module" tool -modfile="$PWD/hack/tools/lint/go.mod" golangci-lint run --config="$PWD/.golangci.yml" --allow-serial-runners ./...
  done
}

if [ "${1:-}" = --part ]; then
  "$2"
  exit
fi

# part runs one of the functions above if its files have changed.
part() { hack/unless-passed.sh "$1" hack/verify.sh "${@:2}" -- hack/verify.sh --part "$1"; }

hack/run cluster install gcc # for Vale
lint
for module in "${modules[@]}"; do
  go -C "$module" mod tidy -diff || { echo "$module/go.mod is not tidy; run: go -C $module mod tidy"; exit 1; }
done
# With other versions, the tests would not run the libraries that the product ships.
awk '{ sub(/^require/, "") } $2 !~ /^v[0-9]/ { next }
  $1 in first && first[$1] != $2 { print $1 " is " first[$1] " in another module, but " $2 " in " FILENAME; differ = 1 }
  { first[$1] = $2 } END { exit differ }' go.mod hack/go.mod test/go.mod
hack/unless-passed.sh celcost test/celcost -- go -C test/celcost vet ./...

part prose_of_docs hack/tools/{go.mod,prose} '*.md' docs
part prose_of_go hack/tools/{go.mod,prose} '*.go'
part workflows '*/go.mod' config/samples/pipelines/github config/samples/directory .github .ci 'test/e2e/*/doc.go'
part macos hack/cluster hack/verify/typecheck go.mod $(git grep -lE '"syscall"|x/sys/unix|^//go:build' '*.go') # only these files depend on the system
part api api config/crd docs/reference/api.md hack/gen/crd hack/gen/reference/api hack/boilerplate.go.txt go.mod hack/go.mod
part chart hack/gen/chart charts config docs/reference/helm-values.md

hack/run gen/attacks -into "$aside/threat-model.md"
same docs/security/threat-model.md "$aside/threat-model.md"

hack/run gen/schemas "$aside/schemas"
same config/schemas "$aside/schemas"

cp docs/operations/monitoring.md "$aside"
hack/run gen/reference "$aside/monitoring.md"
hack/run gen/reference/reasons "$aside/troubleshooting.md"
for page in monitoring troubleshooting; do
  same "docs/operations/$page.md" "$aside/$page.md"
done
