apiVersion: gitea.example.com/v1
kind: Organization
metadata:
  name: shop
spec:
  tokenSecretName: gitea
  name: shop
  fullName: The shop
  deletionPolicy: Delete
---
apiVersion: gitea.example.com/v1
kind: Team
metadata:
  name: developers
spec:
  organization: shop
  name: developers
  units:
    repo.code: write
    repo.issues: write
  deletionPolicy: Delete
---
apiVersion: gitea.example.com/v1
kind: Application
metadata:
  name: wiki
spec:
  tokenSecretName: gitea
  redirectURIs:
  - https://wiki.example.com/login
