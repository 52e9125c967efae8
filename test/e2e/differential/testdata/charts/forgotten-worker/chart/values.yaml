tag: v1
mail: {enabled: false}
