# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Builds the site for each change, and publishes that of main to GitHub Pages. CONTRIBUTING.md has the settings.
name: site
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
    - uses: actions/checkout@v5
      with: {persist-credentials: false}
    - uses: actions/setup-go@v6
      with: {go-version-file: go.mod}
    - run: pipx install --include-deps mkdocs-material==9.7.6
    - run: make site
      env:
        SITE_URL: ${{ vars.SITE_URL }}
        SOURCE_URL: ${{ github.server_url }}/${{ github.repository }}/blob/${{ github.sha }}
    - uses: actions/upload-pages-artifact@v4
      with: {path: dist/site}

  publish:
    if: github.event_name == 'push'
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 10
    concurrency: pages
    environment: github-pages
    permissions:
      pages: write
      id-token: write
    steps:
    - uses: actions/deploy-pages@v4
