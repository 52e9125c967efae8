tag: v1
migrate: {enabled: true}
