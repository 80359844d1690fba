# Objects with the fields that kubectl get prints in another cluster, and some written by hand.
# In the new cluster, the JSONPath template in the annotation "print" must give the annotation "want".
# The log must have the annotation "warning", or no warning for an object without one.
apiVersion: v1
kind: Secret
metadata:
  name: owned
  uid: 0b1f7c0e-52c5-4b7e-9d53-7a4c1f0e8d11
  resourceVersion: "81234"
  ownerReferences: [{apiVersion: apps/v1, kind: Deployment, name: db, uid: 1b1f7c0e, controller: true}]
  annotations:
    print: "{.data.key}{.metadata.ownerReferences[*].name}"
    want: YQ==
    warning: is installed without its reference to the owner Deployment db
data: {key: YQ==}
---
apiVersion: v1
kind: Secret
metadata:
  name: owned-by-an-unknown-kind
  ownerReferences: [{apiVersion: other.example.com/v1, kind: Vault, name: vault, uid: 2b1f7c0e}]
  annotations: {print: "{.metadata.ownerReferences[*].name}", want: vault}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: applied-before-the-crd-of-its-owner
  ownerReferences: [{apiVersion: cert-manager.io/v1, kind: Certificate, name: site, uid: 3b1f7c0e}]
  annotations: {print: "{.metadata.ownerReferences[*].name}", want: "", warning: is installed without its reference}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: terminating
  deletionTimestamp: "2026-01-05T10:00:00Z"
  deletionGracePeriodSeconds: 0
  finalizers: [example.com/hold]
  annotations: {print: "{.metadata.deletionTimestamp}{.metadata.finalizers[0]}", want: example.com/hold}
---
apiVersion: v1
kind: Service
metadata:
  name: foreign-address
  annotations: {print: "{.spec.ports[0].port}", want: "80", warning: is installed without}
spec:
  clusterIP: 10.96.14.7
  clusterIPs: [10.96.14.7]
  ipFamilies: [IPv4]
  ipFamilyPolicy: SingleStack
  ports: [{port: 80}]
status: {loadBalancer: {}}
---
apiVersion: v1
kind: Service
metadata:
  name: dual-stack
  annotations: {print: "{.spec.ipFamilies[*]}", want: IPv4, warning: is installed without}
spec:
  clusterIP: fd00::7
  clusterIPs: ["fd00::7", 10.96.14.8]
  ipFamilies: [IPv6, IPv4]
  ipFamilyPolicy: RequireDualStack
  ports: [{port: 80}]
---
apiVersion: v1
kind: Service
metadata:
  name: headless
  annotations: {print: "{.spec.clusterIP}", want: None}
spec: {clusterIP: None, clusterIPs: [None], selector: {app: db}, ports: [{port: 80}]}
---
apiVersion: v1
kind: Service
metadata:
  name: headless-ipv6
  annotations: {print: "{.spec.clusterIP}", want: None, warning: is installed without its ipFamilies}
spec: {clusterIP: None, clusterIPs: [None], ipFamilies: [IPv6], ipFamilyPolicy: SingleStack, selector: {app: db}, ports: [{port: 80}]}
---
# The server gives away the lowest addresses and ports last.
apiVersion: v1
kind: Service
metadata:
  name: chosen-address
  annotations: {print: "{.spec.clusterIP} {.spec.ports[0].nodePort}", want: 240.0.0.10 30010}
spec: {type: NodePort, clusterIP: 240.0.0.10, ports: [{port: 80, nodePort: 30010}]}
---
apiVersion: v1
kind: Service
metadata:
  name: foreign-ports
  annotations: {print: "{.spec.ports[0].nodePort}", want: "30011", warning: is installed without its nodePort}
spec:
  type: LoadBalancer
  clusterIP: 10.96.14.9
  externalTrafficPolicy: Local
  healthCheckNodePort: 8082
  ports: [{name: free, port: 80, nodePort: 30011}, {name: taken, port: 81, nodePort: 30010}, {name: outside, port: 82, nodePort: 8080}]
---
apiVersion: v1
kind: Secret
type: kubernetes.io/service-account-token
metadata:
  name: token
  annotations:
    kubernetes.io/service-account.name: robot
    kubernetes.io/service-account.uid: 4b1f7c0e
    print: "{.data.namespace}"
    want: ZGVmYXVsdA==
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: robot, uid: 4b1f7c0e}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/service-account-token
metadata:
  name: token-without-account
  annotations: {kubernetes.io/service-account.name: nobody, want: absent, warning: will be deleted}
---
apiVersion: v1
kind: Pod
metadata:
  name: on-a-foreign-node
  annotations: {print: "{.spec.nodeName}", want: node-1, warning: is installed without its nodeName}
spec: {nodeName: worker-7, containers: [{name: a, image: a}]}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: job
  labels: {batch.kubernetes.io/controller-uid: 5b1f7c0e, controller-uid: 5b1f7c0e}
spec:
  manualSelector: false
  selector: {matchLabels: {batch.kubernetes.io/controller-uid: 5b1f7c0e}}
  template:
    metadata:
      labels: {batch.kubernetes.io/controller-uid: 5b1f7c0e, batch.kubernetes.io/job-name: job, controller-uid: 5b1f7c0e, job-name: job}
    spec: {restartPolicy: Never, containers: [{name: a, image: a}]}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: without-its-volume
  annotations: {pv.kubernetes.io/bind-completed: "yes", print: "{.status.phase}", want: Bound, warning: is installed without its volumeName}
spec: {volumeName: pvc-6b1f7c0e, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: with-its-volume
  annotations: {pv.kubernetes.io/bind-completed: "yes", print: "{.status.phase} {.spec.volumeName}", want: Bound volume}
spec: {volumeName: volume, storageClassName: nfs, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: on-another-node
  annotations:
    print: "{.status.phase}"
    want: Bound
    warning: is installed with the selected-node node-1
    volume.kubernetes.io/selected-node: worker-7
    pv.kubernetes.io/bind-completed: "yes"
    pv.kubernetes.io/bound-by-controller: "yes"
    volume.beta.kubernetes.io/storage-provisioner: rancher.io/local-path
    volume.kubernetes.io/storage-provisioner: rancher.io/local-path
spec: {volumeName: pvc-8b1f7c0e, storageClassName: standard, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: simulated}
provisioner: wherry.dev/simulated
volumeBindingMode: WaitForFirstConsumer
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: with-its-class
  annotations:
    print: "{.status.phase}"
    want: Bound
    warning: is installed with the selected-node node-1
    volume.kubernetes.io/selected-node: worker-7
spec: {storageClassName: simulated, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: without-its-class
  annotations:
    print: "{.status.phase}"
    want: Pending
    warning: stays Pending unless the StorageClass gp2 exists
spec: {storageClassName: gp2, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: gp3}
provisioner: ebs.csi.aws.com
volumeBindingMode: WaitForFirstConsumer
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: without-its-provisioner
  annotations:
    print: "{.status.phase}"
    want: Pending
    warning: stays Pending unless the StorageClass gp3 exists with the provisioner wherry.dev/simulated
spec: {storageClassName: gp3, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: PersistentVolume
metadata:
  name: volume
  annotations: {print: "{.status.phase}", want: Bound}
spec:
  claimRef: {apiVersion: v1, kind: PersistentVolumeClaim, namespace: default, name: with-its-volume, uid: 7b1f7c0e, resourceVersion: "7"}
  storageClassName: nfs
  accessModes: [ReadWriteOnce]
  capacity: {storage: 1Gi}
  nfs: {server: nfs.example.com, path: /}
status: {phase: Bound}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: certificates.cert-manager.io}
spec:
  group: cert-manager.io
  scope: Namespaced
  names: {kind: Certificate, plural: certificates}
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: site
  annotations: {print: "{.status.revision}", want: "3"}
status: {revision: 3}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: without-its-crd
  annotations: {want: absent, warning: is not installed}
