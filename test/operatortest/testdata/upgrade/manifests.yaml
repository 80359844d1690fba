apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: shops.example.com}
spec:
  group: example.com
  names: {kind: Shop, plural: shops}
  scope: Namespaced
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    schema: &schema
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            properties:
              motto: {type: string}
              owner: {type: string}
          status: {type: object, x-kubernetes-preserve-unknown-fields: true}
  - {name: v1beta1, served: true, storage: false, subresources: {status: {}}, schema: *schema}
  # more versions
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: carts.example.com}
spec:
  group: example.com
  names: {kind: Cart, plural: carts}
  scope: Namespaced
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
---
apiVersion: v1
kind: ServiceAccount
metadata: {namespace: shop-system, name: operator}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: shop-role}
rules:
- {apiGroups: [example.com], resources: ["*"], verbs: ["*"]}
- {apiGroups: [apps], resources: [deployments], verbs: ["*"]}
- {apiGroups: [apps], resources: [statefulsets, statefulsets/scale], verbs: ["*"]}
- {apiGroups: [batch], resources: [jobs], verbs: [list, create, delete]}
- {apiGroups: [""], resources: [secrets, persistentvolumeclaims, namespaces], verbs: ["*"]}
- {apiGroups: [""], resources: [configmaps], verbs: [get, list, watch, create, patch, delete]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: shop-binding}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: shop-role}
subjects: [{kind: ServiceAccount, namespace: shop-system, name: operator}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: shop-system, name: operator}
spec:
  replicas: 0
  selector: {matchLabels: {app: operator}}
  template:
    metadata: {labels: {app: operator, tier: control}}
    spec:
      serviceAccountName: operator
      containers:
      - name: manager
        image: operator
        env: [{name: CHANGES, value: ""}, {name: PROVIDER_URL, value: "https://provider.invalid"}]
---
apiVersion: v1
kind: Secret
metadata: {namespace: shop-system, name: shipped}
stringData: {token: first}
---
apiVersion: v1
kind: Service
metadata: {namespace: shop-system, name: webhook}
spec: {selector: {app: operator}, ports: [{port: 443}]}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {namespace: shop-system, name: webhook}
spec: {secretName: webhook, dnsNames: [webhook.shop-system.svc]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: shop
  annotations: {cert-manager.io/inject-ca-from: shop-system/webhook}
webhooks:
- name: shop.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  clientConfig: {service: {namespace: shop-system, name: webhook, path: /mutate}}
  rules: [{apiGroups: [example.com], apiVersions: [v1], resources: [shops], operations: [CREATE, UPDATE]}]
