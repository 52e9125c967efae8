tag: v1
serviceAccount: {create: true}
