#!/usr/bin/env bash
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Checks formatting, the English of docs, messages and comments, and that all generated files are up to date.
set -euo pipefail
cd "$(dirname "$0")/.."

aside=$(mktemp -d)
trap 'rm -rf "$aside"' EXIT

unformatted=$(git ls-files '*.go' | xargs gofmt -l)
if [ -n "$unformatted" ]; then
  printf 'not formatted; run gofmt -w on:\n%s\n' "$unformatted"
  exit 1
fi
go tool -modfile=hack/lint/go.mod golangci-lint run # go vet is one of its linters
for module in hack/celcost hack/chart; do # the linter does not enter modules of their own
  go -C "$module" vet ./...
done
go -C hack/prose tool vale --config=.vale.ini --output=line ../../{README,SECURITY,ARCHITECTURE,CONTRIBUTING}.md ../../docs ||
  { echo 'these sentences are hard to read; see CONTRIBUTING.md, "Write plain English"'; exit 1; }
git ls-files '*.go' | grep -vE '^hack/|_test.go$|zz_generated' | sed 's|^|../../|' | xargs go -C hack/prose run . >"$aside/go.md"
go -C hack/prose tool vale --config=.vale.ini --output=line "$aside/go.md" | while IFS=: read -r _ line _ _ message; do
  echo "$(sed -n "$((line - 2))p" "$aside/go.md") $message" # the Go file and its line
done
go mod tidy -diff || { echo 'go.mod is not tidy; run: go mod tidy'; exit 1; }

go tool controller-gen crd:generateEmbeddedObjectMeta=true paths=./api/... output:crd:dir="$aside/crd"
diff -ru config/crd/bases "$aside/crd" || { echo 'config/crd is outdated; run: make generate'; exit 1; }
go tool controller-gen object:headerFile=hack/boilerplate.go.txt paths=./api/... output:object:dir="$aside/api"
diff -u api/v1alpha1/zz_generated.deepcopy.go "$aside/api/zz_generated.deepcopy.go" || { echo 'zz_generated.deepcopy.go is outdated; run: make generate'; exit 1; }

go run ./hack/security -docs "$aside/security.md"
diff -u docs/security.md "$aside/security.md" || { echo 'docs/security.md is outdated; run: make generate'; exit 1; }

go run ./hack/defects -docs "$aside/defects.md"
diff -u docs/defects.md "$aside/defects.md" || { echo 'docs/defects.md is outdated; run: make generate'; exit 1; }

go run ./hack/reference -metrics "$aside/metrics.md" -events "$aside/events.md"
diff -u docs/metrics.md "$aside/metrics.md" || { echo 'docs/metrics.md is outdated; run: make generate'; exit 1; }
diff -u docs/events.md "$aside/events.md" || { echo 'docs/events.md is outdated; run: make generate'; exit 1; }

go run ./hack/reference/reasons "$aside/troubleshooting.md"
diff -u docs/troubleshooting.md "$aside/troubleshooting.md" || { echo 'docs/troubleshooting.md is outdated; run: make generate'; exit 1; }

hack/reference/api/generate.sh "$aside/api.md"
diff -u docs/api.md "$aside/api.md" || { echo 'docs/api.md is outdated; run: make generate'; exit 1; }

go -C hack/chart run . -into "$aside/install"
for file in $(cd "$aside/install" && find . -type f); do
  diff -u "$file" "$aside/install/$file" || { echo "$file is outdated; run: make generate"; exit 1; }
done
