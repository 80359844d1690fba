apiVersion: v1
kind: Secret
metadata:
  name: webhook-certificate
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: certificate
rules:
- {apiGroups: [""], resources: [secrets], verbs: [get, update]}
- {apiGroups: [admissionregistration.k8s.io], resources: ["*"], verbs: [patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: certificate
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: certificate}
subjects:
- {kind: ServiceAccount, name: memo, namespace: memo-system}
