apiVersion: v1
kind: ServiceAccount
metadata:
  name: memo
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: memo
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: manager-role}
subjects:
- {kind: ServiceAccount, name: memo, namespace: default}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: memo
spec:
  selector:
    matchLabels: {app: memo}
  template:
    metadata:
      labels: {app: memo}
    spec:
      serviceAccountName: memo
      containers:
      - name: memo
        image: controller:latest
        env:
        - {name: ENABLE_WEBHOOKS, value: "false"}
