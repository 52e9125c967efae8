tag: v1
replicas: 2
