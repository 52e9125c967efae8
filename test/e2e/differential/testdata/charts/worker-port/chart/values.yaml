tag: v1
front: {port: 8080}
