tag: v1
persistence: {enabled: true}
