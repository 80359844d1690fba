# An operator without webhooks.
apiVersion: v1
kind: Namespace
metadata: {name: backup-system}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: backups.acme.io}
spec: {group: acme.io, scope: Namespaced}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: backup-controller-manager, namespace: backup-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: backup-manager-role}
rules:
- {apiGroups: [acme.io], resources: [backups], verbs: [get, list, watch]}
- {nonResourceURLs: [/metrics], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: backup-manager-rolebinding}
roleRef: {kind: ClusterRole, name: backup-manager-role}
subjects: [{kind: ServiceAccount, name: backup-controller-manager, namespace: backup-system}]
---
apiVersion: v1
kind: Service
metadata: {name: backup-metrics-service, namespace: backup-system, labels: {app: backup}}
spec:
  selector: {app: backup}
  ports: [{name: https, port: 8443, targetPort: https}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: backup-controller-manager, namespace: backup-system}
spec:
  replicas: 1
  selector: {matchLabels: {app: backup}}
  template:
    metadata: {labels: {app: backup}}
    spec:
      serviceAccountName: backup-controller-manager
      securityContext: {runAsNonRoot: true}
      containers:
      - {name: sidecar, image: "sidecar:v1"}
      - name: manager
        image: example.com:5000/backup:v1
        args: [--leader-elect, "--metrics-bind-address=:8443"]
        env:
        - {name: LIMIT, valueFrom: {resourceFieldRef: {resource: limits.memory}}}
        - {name: GOMEMLIMIT, value: $(LIMIT)}
        ports: [{name: https, containerPort: 8443}, {name: health, containerPort: 8081}]
        resources: {limits: {memory: 128Mi}, requests: {cpu: 10m}}
