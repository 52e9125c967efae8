#!/usr/bin/env bash
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Tests the web pages in Chromium. The arguments go to go test.
set -euo pipefail
cd "$(dirname "$0")"
../../run cluster install chromium npm

# axe-core checks the pages. The other packages have the formats of Slack and Teams, from these vendors.
packages=(axe-core@4.14.1 adaptivecards@3.0.6 @slack/webhook@8.0.2 @slack/types@3.4.0 typescript@5.9.3)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/countersign/web-$(echo "${packages[*]}" | cksum | cut -d' ' -f1)
export COUNTERSIGN_NODE_MODULES=$cache/node_modules
[ -f "$cache/package-lock.json" ] || npm install --silent --prefix "$cache" --ignore-scripts --no-audit --no-fund "${packages[@]}"

exec go test -count=1 -timeout=30m "$@"
