apiVersion: notes.example.org/v1
kind: Memo
metadata:
  name: shopping
spec:
  text: milk
