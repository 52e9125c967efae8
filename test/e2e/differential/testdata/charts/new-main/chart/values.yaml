tag: v1
api: {enabled: false}
