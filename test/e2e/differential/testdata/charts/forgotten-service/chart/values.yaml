tag: v1
admin: {enabled: false}
