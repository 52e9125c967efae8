#!/usr/bin/env bash
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Tests the web pages in Chromium. The arguments go to go test.
set -euo pipefail
cd "$(dirname "$0")"
./install.sh

axe=${XDG_CACHE_HOME:-$HOME/.cache}/countersign/axe-4.14.1
export COUNTERSIGN_AXE=$axe/node_modules/axe-core/axe.min.js
[ -f "$COUNTERSIGN_AXE" ] || npm install --silent --prefix "$axe" --ignore-scripts --no-audit --no-fund "axe-core@${axe##*-}"

exec go test -count=1 -timeout=20m "$@"
