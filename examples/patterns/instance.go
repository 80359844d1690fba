// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns

import (
	"context"
	"crypto/rand"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/examples/patterns/api"
)

// +kubebuilder:rbac:groups=patterns.example.com,resources=instances,verbs=get;list;watch;patch
// +kubebuilder:rbac:groups=patterns.example.com,resources=instances/status,verbs=patch
// +kubebuilder:rbac:groups=patterns.example.com,resources=instances/finalizers,verbs=update
// +kubebuilder:rbac:groups="",resources=persistentvolumeclaims;secrets,verbs=get;list;watch;create;patch
// +kubebuilder:rbac:groups="",resources=services,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups=apps,resources=statefulsets,verbs=get;list;watch;create;patch;delete

// InstanceReconciler runs the server that account.go manages accounts in. It stands in for a kind
// from the stateful template, whose children have the same names, so use that template instead of
// copying this file. It needs to know nothing about Accounts.
type InstanceReconciler struct{ client.Client }

// SetupWithManager adds the controller.
func (r *InstanceReconciler) SetupWithManager(mgr ctrl.Manager) error {
	return ctrl.NewControllerManagedBy(mgr).
		For(&api.Instance{}, builder.IgnoreOwnStatus).
		TrackReads().
		Complete(r)
}

// Reconcile reads an Instance, calls sync, and writes the result into the Instance's status.
func (r *InstanceReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var instance api.Instance
	if err := r.Get(ctx, req.NamespacedName, &instance); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}

	return keep.Status(ctx, r.Client, &instance, r.sync)
}

// sync applies the data, which outlives the Instance, and then the server. A suspended Instance
// leaves its data alone, because somebody may be replacing it.
func (r *InstanceReconciler) sync(ctx context.Context, obj *api.Instance) (ctrl.Result, error) {
	if !obj.Spec.Suspend {
		data := keep.Children{
			FieldOwner: "instance-data",
			Kinds:      []client.ObjectList{&corev1.SecretList{}, &corev1.PersistentVolumeClaimList{}},
		}
		password := keep.With(instancePassword(obj), keep.Retain, keep.Once)
		pvc := keep.With(instancePVC(obj), keep.Retain, keep.Once)
		if err := data.Apply(ctx, r.Client, obj, password, pvc); err != nil {
			return ctrl.Result{}, err
		}
	}

	children := keep.Children{
		FieldOwner: "instance-controller",
		Kinds:      []client.ObjectList{&appsv1.StatefulSetList{}, &corev1.ServiceList{}},
	}
	server := instanceStatefulSet(obj)
	if err := children.Apply(ctx, r.Client, obj, server, instanceService(obj)); err != nil {
		return ctrl.Result{}, err
	}

	if err := keep.Ready(server); err != nil || !obj.Spec.Suspend {
		return ctrl.Result{}, err
	}
	return ctrl.Result{}, keep.Waiting("Suspended", "spec.suspend is true")
}

func instancePassword(obj *api.Instance) *corev1.Secret {
	return &corev1.Secret{
		Namespace: obj.Namespace,
		Name:      obj.Name + "-password",
		Data:      map[string][]byte{"password": []byte(rand.Text())},
	}
}

func instancePVC(obj *api.Instance) *corev1.PersistentVolumeClaim {
	return &corev1.PersistentVolumeClaim{
		Namespace: obj.Namespace,
		Name:      obj.Name + "-data",
		Spec: corev1.PersistentVolumeClaimSpec{
			AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
			Resources: corev1.VolumeResourceRequirements{
				Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")},
			},
		},
	}
}

func instanceService(obj *api.Instance) *corev1.Service {
	return &corev1.Service{
		Namespace: obj.Namespace,
		Name:      obj.Name,
		Spec: corev1.ServiceSpec{
			Selector: instanceSelector(obj),
			Ports:    []corev1.ServicePort{{Port: 5432}},
		},
	}
}

func instanceStatefulSet(obj *api.Instance) *appsv1.StatefulSet {
	replicas := int32(1)
	if obj.Spec.Suspend {
		replicas = 0
	}

	return &appsv1.StatefulSet{
		Namespace: obj.Namespace,
		Name:      obj.Name,
		Spec: appsv1.StatefulSetSpec{
			Replicas:            &replicas,
			ServiceName:         obj.Name,
			Selector:            &metav1.LabelSelector{MatchLabels: instanceSelector(obj)},
			PodManagementPolicy: appsv1.ParallelPodManagement, // replaces a broken pod too
			Template: corev1.PodTemplateSpec{
				Labels: instanceSelector(obj),
				Spec:   instancePodSpec(obj),
			},
		},
	}
}

func instancePodSpec(obj *api.Instance) corev1.PodSpec {
	password := &corev1.SecretKeySelector{Key: "password"}
	password.Name = instancePassword(obj).Name
	claim := &corev1.PersistentVolumeClaimVolumeSource{ClaimName: instancePVC(obj).Name}

	container := corev1.Container{
		Name:  "server",
		Image: obj.Spec.Image,
		Env: []corev1.EnvVar{
			{Name: "PASSWORD", ValueFrom: &corev1.EnvVarSource{SecretKeyRef: password}},
		},
		VolumeMounts: []corev1.VolumeMount{{Name: "data", MountPath: "/data"}},
		Resources: corev1.ResourceRequirements{
			Limits: corev1.ResourceList{
				corev1.ResourceCPU:    resource.MustParse("500m"),
				corev1.ResourceMemory: resource.MustParse("256Mi"),
			},
		},
		SecurityContext: &corev1.SecurityContext{
			RunAsNonRoot:             new(true),
			AllowPrivilegeEscalation: new(false),
			Capabilities:             &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
			SeccompProfile:           &corev1.SeccompProfile{Type: "RuntimeDefault"},
		},
	}
	return corev1.PodSpec{
		Containers: []corev1.Container{container},
		Volumes: []corev1.Volume{
			{Name: "data", PersistentVolumeClaim: claim},
		},
		AutomountServiceAccountToken: new(false),
	}
}

func instanceSelector(obj *api.Instance) map[string]string {
	return map[string]string{"patterns.example.com/instance": obj.Name}
}
