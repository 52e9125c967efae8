apiVersion: v2
name: uninstall-after-rollback
version: 2.0.0
