#!/usr/bin/env bash
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Checks formatting, the style of Go, the English of docs, messages and comments, and that all generated
# files are up to date. With --changed, the linter reads only the packages that differ from the upstream branch.
set -euo pipefail
cd "$(dirname "$0")/.."

aside=$(mktemp -d)
trap 'rm -rf "$aside"' EXIT

# same compares a generated file or directory with a new one.
same() { diff -ru "$1" "$2" || { echo "$1 is outdated; run: make generate"; exit 1; }; }

vale() { CGO_ENABLED=1 go -C hack/tools/prose tool vale --config=.vale.ini --output=line "$@"; } # its parsers are written in C

prose_of_docs() {
  vale ../../../{README,SECURITY,ARCHITECTURE,CONTRIBUTING,CHANGELOG}.md ../../../docs ||
    { echo 'these sentences are hard to read; see CONTRIBUTING.md, "Write plain English"'; exit 1; }
}

prose_of_go() {
  git ls-files '*.go' | grep -vE '^hack/|_test.go$|zz_generated' | sed 's|^|../../../|' | xargs go -C hack/tools/prose run . >"$aside/go.md"
  vale "$aside/go.md" | while IFS=: read -r _ line _ _ message; do
    echo "$(sed -n "$((line - 2))p" "$aside/go.md") $message" # the Go file and its line
  done
}

workflows() { # without shellcheck and pyflakes, so that the result is the same on each machine
  go -C hack/tools/workflows tool actionlint -shellcheck= -pyflakes= "$PWD"/config/samples/pipelines/github/*.yaml "$PWD"/.github/workflows/*.yaml \
    "$PWD"/config/samples/directory/people.yaml
  for name in $(hack/test.sh parts); do
    grep -qx " *- make test-all ONLY=$name" .github/workflows/test.yaml ||
      { echo "GitHub would not run part $name of make test-all; add it to .github/workflows/test.yaml"; exit 1; }
  done
}

macos() { hack/run test/macos . hack; }

api() {
  go -C hack tool controller-gen crd object:headerFile=boilerplate.go.txt paths=../api/... \
    output:crd:dir="$aside/crd" output:object:dir="$aside/api"
  same config/crd/bases "$aside/crd"
  same api/v1alpha1/zz_generated.deepcopy.go "$aside/api/zz_generated.deepcopy.go"
  hack/gen/reference/api/generate.sh "$aside/api.md"
  same docs/api.md "$aside/api.md"
}

chart() {
  go -C hack/gen/chart vet ./... # the linter does not enter modules of their own
  go -C hack/gen/chart run . -into "$aside/install"
  for file in $(cd "$aside/install" && find . -type f); do
    same "$file" "$aside/install/$file"
  done
}

# changed_packages lists the packages of a module that differ from the upstream branch.
changed_packages() (
  cd "$1"
  { git diff --relative --name-only "$(git merge-base HEAD '@{upstream}' 2>/dev/null || echo HEAD)" -- '*.go'; git ls-files --others --exclude-standard '*.go'; } |
    sed -E 's|^|./|; s|/[^/]*$||' | sort -u | grep -xFf <(go list -e -find -f '.{{slice .ImportPath (len .Module.Path)}}' ./...) || true
)

if [ "${1:-}" = --part ]; then
  "$2"
  exit
fi

# part runs one of the functions above if its files have changed.
part() { hack/unless-passed.sh "$1" hack/verify.sh "${@:2}" -- hack/verify.sh --part "$1"; }

unformatted=$(git ls-files '*.go' | xargs gofmt -l)
if [ -n "$unformatted" ]; then
  printf 'not formatted; run gofmt -w on:\n%s\n' "$unformatted"
  exit 1
fi
git ls-files --cached --others --exclude-standard '*.go' | xargs hack/run tools/style
for module in . hack; do
  go -C "$module" mod tidy -diff || { echo "$module/go.mod is not tidy; run: go -C $module mod tidy"; exit 1; }
  packages=./...
  if [ "${1:-}" = --changed ]; then packages=$(changed_packages "$module"); fi
  if [ -n "$packages" ]; then # go vet is one of the linters
    go -C "$module" tool -modfile="$PWD/hack/tools/lint/go.mod" golangci-lint run --config="$PWD/.golangci.yml" --allow-serial-runners $packages
  fi
done
# With other versions, the tests would not run the libraries that the product ships.
awk '{ sub(/^require/, "") } $2 !~ /^v[0-9]/ { next }
  $1 in first && first[$1] != $2 { print $1 " is " first[$1] " in go.mod, but " $2 " in hack/go.mod"; differ = 1 }
  { first[$1] = $2 } END { exit differ }' go.mod hack/go.mod
hack/unless-passed.sh celcost test/celcost -- go -C test/celcost vet ./...

part prose_of_docs hack/tools/prose '*.md' docs
part prose_of_go hack/tools/prose '*.go'
part workflows hack/tools/workflows config/samples/pipelines/github config/samples/directory .github hack/test.sh
part macos hack/tools/macos hack/cluster go.mod $(git grep -lE '"syscall"|x/sys/unix|^//go:build' '*.go') # only these files depend on the system
part api api config/crd docs/api.md hack/gen/reference/api hack/boilerplate.go.txt go.mod hack/go.mod
part chart hack/gen/chart charts config docs/values.md

hack/run gen/attacks -into "$aside/SECURITY.md"
same SECURITY.md "$aside/SECURITY.md"

cp docs/observability.md "$aside"
hack/run gen/reference "$aside/observability.md"
hack/run gen/reference/reasons "$aside/troubleshooting.md"
for page in observability troubleshooting; do
  same "docs/$page.md" "$aside/$page.md"
done
