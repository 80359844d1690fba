# What ships. cmd/main.go, the Makefile and config/cert-manager have the prefix too.
namespace: operator-system
namePrefix: operator-
resources:
- ../crd
- ../rbac
- ../manager
- ../webhook
#- ../network-policy
patches:
- path: manager_webhook_patch.yaml
  target:
    kind: Deployment
