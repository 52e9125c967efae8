# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# make site builds the site into dist/site. hooks.py takes the navigation from docs/README.md.
site_name: Countersign
site_description: Blue/green deployments for Kubernetes with enforced four-eyes approval and automatic rollback
site_url: !ENV SITE_URL
docs_dir: ../../../docs
site_dir: ../../../dist/site
use_directory_urls: false # so the paths of images are the same as on GitHub
hooks: [hooks.py]
extra:
  # Links to samples and to source code begin with this address.
  source_url: !ENV [SOURCE_URL, "https://github.com/countersign/countersign/blob/main"]

strict: true
validation: {omitted_files: warn, absolute_links: warn, unrecognized_links: warn, anchors: warn}

theme:
  name: material
  font: false # it would come from another site
  icon: {logo: material/check-all}
  features: [navigation.tabs, navigation.footer, content.code.copy, search.highlight]
  palette:
  - {media: "(prefers-color-scheme: light)", scheme: default}
  - {media: "(prefers-color-scheme: dark)", scheme: slate}

markdown_extensions:
- sane_lists # a numbered list continues after a block of code
- pymdownx.highlight
- pymdownx.superfences
- toc:
    permalink: true
    slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}} # the anchors of GitHub
