apiVersion: shop.example.com/v1alpha1
kind: Gateway
metadata:
  name: front
spec:
  adminPort: 9000
  accountName: router
  cpu: 100m
