#!/usr/bin/env bash
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Installs the programs that the tests of the web pages need. It prints the command first, and asks if
# a terminal can answer. If it may not install them, it names them and exits with status 3.
set -euo pipefail

missing=()
for program in chromium npm; do
  command -v "$program" >/dev/null || missing+=("$program")
done
[ ${#missing[@]} -gt 0 ] || exit 0

if command -v apt-get >/dev/null && [ "$(id -u)" = 0 ]; then
  line="apt-get update && apt-get install -y --no-install-recommends ${missing[*]} fonts-dejavu-core"
  printf 'To test the web pages, this machine needs more packages. The next step installs them:\n  %s\n' "$line"
  answer=yes
  if [ -t 0 ]; then read -r -p 'Continue? [y/N] ' answer; fi
  if [[ $answer = [yY]* ]]; then
    DEBIAN_FRONTEND=noninteractive sh -c "$line" >/dev/null || exit 1
    exit 0
  fi
fi
echo "The tests of the web pages need these programs on the PATH: ${missing[*]}" >&2
exit 3
