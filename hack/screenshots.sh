#!/bin/sh
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Updates the screenshots of the web UI and the audit report in docs/images.
set -eu
cd "$(dirname "$0")/.."

make test-e2e SUITE=web RUN='TestPeopleDecideAndAuditorsReadWhy|TestReportOfAYear|TestOutageOfASmallShop'
cp dist/screenshots/small-outage-first-screen-1280.png docs/images/outage.png
cp dist/screenshots/report.png docs/images/report.png
cp dist/screenshots/readme.png docs/images/page.png
cp dist/screenshots/readme-phone.png docs/images/page-phone.png
