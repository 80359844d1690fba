---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: defaulting
webhooks:
- admissionReviewVersions:
  - v1
  clientConfig:
    service:
      name: webhook-service
      namespace: system
      path: /mutate-web-example-com-v1alpha1-website
  failurePolicy: Fail
  name: mwebsite-v1alpha1.kb.io
  rules:
  - apiGroups:
    - web.example.com
    apiVersions:
    - v1alpha1
    operations:
    - CREATE
    - UPDATE
    resources:
    - websites
  sideEffects: None
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: validation
webhooks:
- admissionReviewVersions:
  - v1
  clientConfig:
    service:
      name: webhook-service
      namespace: system
      path: /validate-web-example-com-v1alpha1-website
  failurePolicy: Fail
  name: vwebsite-v1alpha1.kb.io
  rules:
  - apiGroups:
    - web.example.com
    apiVersions:
    - v1alpha1
    operations:
    - CREATE
    - UPDATE
    resources:
    - websites
  sideEffects: None
# make generate fills this file from the +kubebuilder:webhook markers. Checksum: 976269590.
