# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

blank_issues_enabled: true
contact_links:
- name: Security vulnerability
  url: https://github.com/countersign/countersign/blob/main/SECURITY.md
  about: Report vulnerabilities privately, as SECURITY.md describes. Do not open a public issue.
