// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/wherry-dev/wherry/examples/patterns/api"
)

const brokerPort = 9092

// brokerStatefulSet returns the StatefulSet that runs the members. By default, Kubernetes keeps a
// member's PVC both when the member leaves and when the StatefulSet is deleted.
func brokerStatefulSet(broker *api.Broker, members int32) *appsv1.StatefulSet {
	return &appsv1.StatefulSet{
		ObjectMeta: brokerMeta(broker, ""),
		Spec: appsv1.StatefulSetSpec{
			Replicas:    &members,
			ServiceName: peerService(broker).Name,
			Selector:    &metav1.LabelSelector{MatchLabels: brokerSelector(broker)},

			// With Parallel, a rollout can stop a healthy member while another one is down.
			PodManagementPolicy: appsv1.OrderedReadyPodManagement,

			Template: corev1.PodTemplateSpec{
				Labels: brokerSelector(broker),
				Spec:   brokerPodSpec(broker),
			},
			VolumeClaimTemplates: []corev1.PersistentVolumeClaim{claimTemplate(broker)},
		},
	}
}

// claimTemplate returns the template of the members' PVCs. The annotations stop Argo CD from deleting
// them if they ever get the label by which it tracks its resources.
func claimTemplate(broker *api.Broker) corev1.PersistentVolumeClaim {
	annotations := map[string]string{
		"argocd.argoproj.io/sync-options":    "Prune=false,Delete=false",
		"argocd.argoproj.io/compare-options": "IgnoreExtraneous",
	}
	return corev1.PersistentVolumeClaim{
		Name:        "data",
		Annotations: annotations,
		Spec: corev1.PersistentVolumeClaimSpec{
			AccessModes:      []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
			StorageClassName: broker.Spec.StorageClass,
			Resources: corev1.VolumeResourceRequirements{
				Requests: corev1.ResourceList{corev1.ResourceStorage: broker.Spec.Storage},
			},
		},
	}
}

// memberClaim returns the PVC that the StatefulSet would create for one member.
func memberClaim(broker *api.Broker, ordinal int32) *corev1.PersistentVolumeClaim {
	claim := claimTemplate(broker)
	claim.Namespace = broker.Namespace
	claim.Name = fmt.Sprintf("%s-%s-%d", claim.Name, broker.Name, ordinal)
	claim.Labels = brokerSelector(broker)
	return &claim
}

// brokerConfig returns the ConfigMap with broker.conf. Its name includes a hash of the content, so a
// change starts a rollout, and a running member never sees a file that is meant for its successor.
func brokerConfig(broker *api.Broker) *corev1.ConfigMap {
	hash := sha256.Sum256([]byte(broker.Spec.Config))
	return &corev1.ConfigMap{
		ObjectMeta: brokerMeta(broker, fmt.Sprintf("-config-%x", hash[:5])),
		Data:       map[string]string{"broker.conf": broker.Spec.Config},
	}
}

// peerService returns the headless Service that gives each member a name such as queue-0.queue. It
// includes members that are not ready, because they must reach each other in order to become ready.
func peerService(broker *api.Broker) *corev1.Service {
	return &corev1.Service{
		ObjectMeta: brokerMeta(broker, ""),
		Spec: corev1.ServiceSpec{
			ClusterIP:                corev1.ClusterIPNone,
			PublishNotReadyAddresses: true,
			Selector:                 brokerSelector(broker),
			Ports:                    []corev1.ServicePort{{Name: "broker", Port: brokerPort}},
		},
	}
}

// brokerBudget returns the PodDisruptionBudget that lets node drains evict one member at a time.
func brokerBudget(broker *api.Broker) *policyv1.PodDisruptionBudget {
	return &policyv1.PodDisruptionBudget{
		ObjectMeta: brokerMeta(broker, ""),
		Spec: policyv1.PodDisruptionBudgetSpec{
			MaxUnavailable: new(intstr.FromInt32(1)),
			Selector:       &metav1.LabelSelector{MatchLabels: brokerSelector(broker)},
		},
	}
}

func brokerPassword(broker *api.Broker) *corev1.Secret {
	return &corev1.Secret{
		ObjectMeta: brokerMeta(broker, "-password"),
		Data:       map[string][]byte{"password": []byte(rand.Text())},
	}
}

func brokerPodSpec(broker *api.Broker) corev1.PodSpec {
	config := &corev1.ConfigMapVolumeSource{}
	config.Name = brokerConfig(broker).Name

	// A cluster with a single node can still run all members, because this is only a preference.
	oneForEachNode := corev1.TopologySpreadConstraint{
		TopologyKey:       corev1.LabelHostname,
		MaxSkew:           1,
		WhenUnsatisfiable: corev1.ScheduleAnyway,
		LabelSelector:     &metav1.LabelSelector{MatchLabels: brokerSelector(broker)},
	}

	return corev1.PodSpec{
		Containers: []corev1.Container{brokerContainer(broker)},
		Volumes: []corev1.Volume{
			{Name: "config", ConfigMap: config},
		},
		TopologySpreadConstraints:    []corev1.TopologySpreadConstraint{oneForEachNode},
		AutomountServiceAccountToken: new(false),
		SecurityContext: &corev1.PodSecurityContext{
			RunAsNonRoot:   new(true),
			RunAsUser:      new(int64(65534)),
			FSGroup:        new(int64(65534)), // makes the volume writable
			SeccompProfile: &corev1.SeccompProfile{Type: "RuntimeDefault"},
		},
	}
}

func brokerContainer(broker *api.Broker) corev1.Container {
	password := &corev1.SecretKeySelector{Key: "password"}
	password.Name = brokerPassword(broker).Name

	// A rollout goes on as soon as this probe passes, so it should wait until the member has caught
	// up. It must not wait for a quorum, because the second member starts only after the first is ready.
	isReady := &corev1.HTTPGetAction{Path: "/ready", Port: intstr.FromInt32(brokerPort)}

	return corev1.Container{
		Name:  "broker",
		Image: broker.Spec.Image,
		Env: []corev1.EnvVar{
			{Name: "PASSWORD", ValueFrom: &corev1.EnvVarSource{SecretKeyRef: password}},
		},
		VolumeMounts: []corev1.VolumeMount{
			{Name: "data", MountPath: "/data"},
			{Name: "config", MountPath: "/etc/broker"},
		},
		ReadinessProbe: &corev1.Probe{HTTPGet: isReady},
		Resources: corev1.ResourceRequirements{
			Limits: corev1.ResourceList{
				corev1.ResourceCPU:    resource.MustParse("500m"),
				corev1.ResourceMemory: resource.MustParse("256Mi"),
			},
		},
		SecurityContext: &corev1.SecurityContext{
			AllowPrivilegeEscalation: new(false),
			Capabilities:             &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
		},
	}
}

func brokerMeta(broker *api.Broker, suffix string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: broker.Namespace, Name: broker.Name + suffix}
}

// brokerSelector returns the labels that select the members. Never change them, because a
// StatefulSet's selector is immutable.
func brokerSelector(broker *api.Broker) map[string]string {
	return map[string]string{"patterns.example.com/broker": broker.Name}
}
