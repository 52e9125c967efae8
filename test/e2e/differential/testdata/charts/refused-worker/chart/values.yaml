tag: v1
sandbox: {enabled: true}
