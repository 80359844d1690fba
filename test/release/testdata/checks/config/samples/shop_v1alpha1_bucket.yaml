apiVersion: shop.example.com/v1alpha1
kind: Bucket
metadata:
  name: photos
spec:
  name: photos
