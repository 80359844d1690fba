patches: # a chart would lose a Role that has the name of the ClusterRole
- target: {kind: Role, name: manager-role}
  patch: '[{"op": "replace", "path": "/metadata/name", "value": "namespace-role"}]'
resources:
- service_account.yaml
- role.yaml
