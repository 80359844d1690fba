# Additions to operator.yaml: an admission webhook and a conversion webhook, with a certificate from cert-manager.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: backup-validation
  annotations: {cert-manager.io/inject-ca-from: backup-system/backup-cert}
webhooks:
- name: plain.acme.io
  clientConfig: {service: {name: backup-webhook, namespace: backup-system}}
- name: selective.acme.io
  clientConfig: {service: {name: backup-webhook, namespace: backup-system}}
  namespaceSelector:
    matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system, backup-system]}]
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: restores.acme.io
  annotations: {cert-manager.io/inject-ca-from: backup-system/backup-cert}
spec:
  scope: Namespaced
  conversion: {webhook: {clientConfig: {service: {name: backup-webhook, namespace: backup-system}}}}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: backup-cert, namespace: backup-system}
spec: {dnsNames: [backup-webhook.backup-system.svc]}
