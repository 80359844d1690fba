apiVersion: v1
kind: Secret
metadata:
  name: provider
stringData:
  token: example
---
apiVersion: hosted.example.com/v1
kind: Database
metadata:
  name: shop
spec:
  gigabytes: 10
  credentials: provider
  deletionPolicy: Delete
