// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package scaffold

// YAML fragments that several samples share.
const (
	sampleContainers = "containers: [{name: app, image: app}]"
	sampleTemplate   = "template: {metadata: {labels: {app: a}}, spec: {" + sampleContainers + "}}"
	sampleWorkload   = "spec:\n  selector: {matchLabels: {app: a}}\n  " + sampleTemplate
	sampleJob        = "spec: {template: {spec: {restartPolicy: Never, " + sampleContainers + "}}}"
	sampleBinding    = "roleRef: {kind: ClusterRole, name: view}"
)

// builtinSamples maps each built-in kind to a minimal valid object in YAML, for use in the
// generated webhook test. It omits the certificates.k8s.io kinds, whose objects require a
// signature, and the admissionregistration.k8s.io kinds, which cannot have webhooks.
var builtinSamples = map[string]string{
	// These kinds are valid with only a name.
	"ConfigMap": "{}", "CSIDriver": "{}", "CSINode": "{}", "ClusterRole": "{}", "DeviceClass": "{}", "Endpoints": "{}", "Event": "{}",
	"Lease": "{}", "LimitRange": "{}", "Namespace": "{}", "NetworkPolicy": "{}", "Node": "{}", "PodDisruptionBudget": "{}",
	"PriorityClass": "{}", "ResourceClaim": "{}", "ResourceClaimTemplate": "{}", "ResourceQuota": "{}", "Role": "{}", "Secret": "{}",
	"ServiceAccount": "{}",

	"DaemonSet": sampleWorkload, "Deployment": sampleWorkload, "ReplicaSet": sampleWorkload, "StatefulSet": sampleWorkload,
	"ClusterRoleBinding": sampleBinding, "RoleBinding": sampleBinding, "Job": sampleJob, "PodTemplate": sampleTemplate,

	"ControllerRevision":         "data: {}",
	"CronJob":                    "spec:\n  schedule: '@daily'\n  jobTemplate: {" + sampleJob + "}",
	"CSIStorageCapacity":         "storageClassName: fast",
	"DeviceTaintRule":            "spec: {taint: {key: example.com/broken, effect: NoSchedule}}",
	"EndpointSlice":              "addressType: IPv4",
	"FlowSchema":                 "spec: {priorityLevelConfiguration: {name: global-default}}",
	"HorizontalPodAutoscaler":    "spec: {maxReplicas: 2, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: app}}",
	"Ingress":                    "spec: {defaultBackend: {service: {name: app, port: {number: 80}}}}",
	"IngressClass":               "spec: {controller: example.com/ingress}",
	"IPAddress":                  "metadata: {name: 192.0.2.1}\nspec: {parentRef: {resource: services, name: app}}",
	"PersistentVolume":           "spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, hostPath: {path: /data}}",
	"PersistentVolumeClaim":      "spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}",
	"Pod":                        "spec: {" + sampleContainers + "}",
	"PriorityLevelConfiguration": "spec: {type: Limited, limited: {limitResponse: {type: Reject}}}",
	"ReplicationController":      "spec: {" + sampleTemplate + "}",
	"ResourceSlice":              "spec: {driver: example.com, allNodes: true, pool: {name: a, resourceSliceCount: 1}}",
	"RuntimeClass":               "handler: runc",
	"Service":                    "spec: {ports: [{port: 80}]}",
	"ServiceCIDR":                "spec: {cidrs: [192.0.2.0/24]}",
	"StorageClass":               "provisioner: example.com/disks",
	"StorageVersionMigration":    "spec: {resource: {group: apps, resource: deployments}}",
	"VolumeAttachment":           "spec: {attacher: example.com, nodeName: a, source: {persistentVolumeName: a}}",
	"VolumeAttributesClass":      "{driverName: example.com, parameters: {speed: fast}}",

	"CustomResourceDefinition": `metadata: {name: samples.example.com}
spec:
  group: example.com
  names: {kind: Sample, plural: samples}
  scope: Namespaced
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]`,
}
