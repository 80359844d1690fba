apiVersion: shop.example.com/v1alpha1
kind: Store
metadata:
  name: main
spec:
  image: example.com/store:1
  replicas: 1
  resources:
    limits:
      memory: 64Mi
  storage:
    size: 2Gi
  port: 8080
  logLevel: info
