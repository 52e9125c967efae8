tag: v1
fullnameOverride: shop
