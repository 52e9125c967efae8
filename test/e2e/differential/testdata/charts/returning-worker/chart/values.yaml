tag: v1
mail: {enabled: true}
