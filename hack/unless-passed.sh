#!/usr/bin/env bash
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Runs a command, unless it has passed before with the same files:
#
#   hack/unless-passed.sh NAME PATHSPEC... -- COMMAND...
#
# The pathspecs are those of git, and must match everything that the command reads. FORCE=1 always
# runs the command.
set -euo pipefail
cd "$(dirname "$0")/.."

name=$1 inputs=()
shift
while [ "$1" != -- ]; do
  inputs+=("$1")
  shift
done
shift

fingerprint() {
  local files
  files=$(git ls-files --cached --others --exclude-standard -- "${inputs[@]}" | sort -u | while read -r file; do
    if [ -f "$file" ]; then echo "$file"; fi
  done)
  [ -n "$files" ] || { echo "$name: no file matches ${inputs[*]}" >&2; return 1; }
  { go version; echo "$name" "$@" "$files"; git hash-object --stdin-paths <<<"$files"; } | git hash-object --stdin
}

passed=${COUNTERSIGN_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}}/countersign/passed
before=$(fingerprint "$@")
if [ "${FORCE:-0}" = 0 ] && [ -e "$passed/$before" ]; then
  echo "$name: skipped, because it has passed with the same files (FORCE=1 runs it)"
  exit
fi
"$@"
if [ "$(fingerprint "$@")" = "$before" ]; then # nobody has edited the files meanwhile
  mkdir -p "$passed"
  touch "$passed/$before"
fi
