#!/usr/bin/env bash
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Runs all fuzz targets one after another. They share the given time, for example 10m or 90s,
# because go test can only fuzz one target at a time.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

time=${1:-10m}
case $time in
*m) seconds=$((${time%m} * 60)) ;;
*s) seconds=${time%s} ;;
*) echo "the time $time is not valid; use minutes or seconds, for example 10m or 90s" >&2 && exit 2 ;;
esac

targets=$(grep -rno --include='*_test.go' '^func Fuzz[A-Za-z]*' cmd controllers internal | sed 's|/[^/:]*:[0-9]*:func | |')
share=$((seconds / $(wc -l <<<"$targets")))
((share > 0)) || share=1
while read -r package target; do
  echo "$package $target ${share}s"
  "${GO:-go}" test "./$package" -run '^$' -fuzz "^$target\$" -fuzztime "${share}s" -parallel 2
done <<<"$targets"
echo "fuzzed=$(wc -l <<<"$targets") crashed=0"
