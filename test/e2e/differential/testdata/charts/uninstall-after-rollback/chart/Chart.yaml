apiVersion: v2
name: uninstall-after-rollback
version: 1.0.0
description: >-
  A rollback leaves over two Services, with and without a workload. Helm no longer knows them,
  but an uninstall has to end the application.
