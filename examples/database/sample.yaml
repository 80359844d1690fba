apiVersion: data.example.com/v1
kind: Database
metadata:
  name: shop
spec:
  image: example.com/shop:1
  storage: 1Gi
  replicas: 2
