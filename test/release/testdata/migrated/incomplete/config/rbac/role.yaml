# The verb create for ConfigMaps is missing, although the controller has its marker.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: manager-role
rules:
- apiGroups: [notes.example.org]
  resources: [memos, memos/status, memos/finalizers]
  verbs: [get, list, watch, update, patch]
- apiGroups: [""]
  resources: [configmaps]
  verbs: [get, list, watch, update, patch, delete]
