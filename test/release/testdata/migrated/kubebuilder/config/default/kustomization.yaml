namespace: memo-system
resources:
- ../crd
- ../rbac
- ../manager
- ../webhook
- monitor.yaml
