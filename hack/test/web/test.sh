#!/usr/bin/env bash
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Tests the web pages in Chromium. The arguments go to go test.
set -euo pipefail
cd "$(dirname "$0")"

for program in chromium npm; do
  command -v "$program" >/dev/null && continue
  if [ ! -f /etc/debian_version ] || [ "$(id -u)" != 0 ]; then
    echo "The tests of the web pages need $program. Install it, and run them again." >&2
    exit 1
  fi
  echo "installing $program"
  apt-get update -qq
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$program" fonts-dejavu-core >/dev/null
done

axe=${XDG_CACHE_HOME:-$HOME/.cache}/countersign/axe-4.14.1
export COUNTERSIGN_AXE=$axe/node_modules/axe-core/axe.min.js
[ -f "$COUNTERSIGN_AXE" ] || npm install --silent --prefix "$axe" --ignore-scripts --no-audit --no-fund "axe-core@${axe##*-}"

exec go test -count=1 -timeout=20m "$@"
