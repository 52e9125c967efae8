apiVersion: v2
name: uninstall-without-colors
version: 2.0.0
