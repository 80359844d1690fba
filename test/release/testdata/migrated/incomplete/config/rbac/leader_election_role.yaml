# The rule for leases is missing.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: election
  namespace: system
rules:
- apiGroups: [""]
  resources: [events]
  verbs: [create, patch]
