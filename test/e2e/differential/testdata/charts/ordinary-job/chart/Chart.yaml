apiVersion: v2
name: ordinary-job
version: 1.0.0
description: >-
  The migration is an ordinary Job with the version in its name. No version may be promoted without it.
