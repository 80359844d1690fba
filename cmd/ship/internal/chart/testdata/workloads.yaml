# An operator, its account, and other workloads with that image and account. A real API server accepts them all.
apiVersion: apps/v1
kind: Deployment
metadata: {name: backup-controller-manager, namespace: backup-system}
spec:
  selector: {matchLabels: {a: b}}
  template:
    metadata: {labels: {a: b}}
    spec:
      serviceAccountName: own
      initContainers:
      - {name: migrate, image: "backup:v1"}
      - {name: older, image: "backup:v0"}
      containers:
      - {name: helper, image: "backup:v1", imagePullPolicy: Always}
      - {name: manager, image: "backup:v1"}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: own, namespace: backup-system}
---
apiVersion: v1
kind: Pod
metadata: {name: plain, namespace: backup-system}
spec: {restartPolicy: Never, containers: [{name: a, image: "backup:v1"}], serviceAccountName: own}
---
apiVersion: v1
kind: Pod
metadata: {name: hook, namespace: backup-system, annotations: {helm.sh/hook: test}}
spec: {restartPolicy: Never, containers: [{name: a, image: "backup:v1"}], serviceAccountName: own}
---
apiVersion: batch/v1
kind: Job
metadata: {name: plain, namespace: backup-system}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: "backup:v1"}], serviceAccountName: own}}}
---
apiVersion: batch/v1
kind: Job
metadata: {name: hook, namespace: backup-system, annotations: {helm.sh/hook: test}}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: "backup:v1"}], serviceAccountName: own}}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: plain, namespace: backup-system}
spec:
  schedule: '@daily'
  jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: "backup:v1"}], serviceAccountName: own}}}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: alias, namespace: backup-system}
spec:
  schedule: '@daily'
  jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: "backup:v1"}], serviceAccount: own}}}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: other, namespace: backup-system}
spec:
  schedule: '@daily'
  jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: "backup:v1"}], serviceAccountName: other}}}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: none, namespace: backup-system}
spec:
  schedule: '@daily'
  jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: "backup:v1"}]}}}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: plain, namespace: default}
spec:
  schedule: '@daily'
  jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: "backup:v1"}], serviceAccountName: own}}}}
