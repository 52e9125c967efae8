tag: v1
port: 8080
