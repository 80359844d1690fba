apiVersion: v1
kind: ServiceAccount
metadata:
  name: memo
  namespace: system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: memo
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: manager-role}
subjects:
- {kind: ServiceAccount, name: memo, namespace: system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: election
  namespace: system
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: election}
subjects:
- {kind: ServiceAccount, name: memo, namespace: system}
