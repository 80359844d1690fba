# The default values of the first released chart.
watchNamespaces: []
manager:
  enabled: true
  replicas: 1
  image: {repository: "example.com:5000/backup", tag: "", pullPolicy: ""}
  imagePullSecrets: []
  args: []
  env: []
  envOverrides: {}
  extraVolumes: []
  extraVolumeMounts: []
  resources: {limits: {memory: 128Mi}}
  securityContext: {}
  podSecurityContext: {runAsNonRoot: true}
  terminationGracePeriodSeconds: null
  strategy: {}
  healthProbe: {port: 8081}
  nodeSelector: {}
  affinity: {}
  tolerations: []
  topologySpreadConstraints: []
  priorityClassName: ""
  labels: {}
  annotations: {}
  pod: {labels: {}, annotations: {}}
serviceAccount: {enabled: true, name: "", labels: {}, annotations: {}}
crd: {enabled: true, keep: true}
metrics: {enabled: true, secure: true, port: 8443}
webhook: {port: 9443}
prometheus: {enabled: false, labels: {}, annotations: {}}
networkPolicy: {enabled: false}
