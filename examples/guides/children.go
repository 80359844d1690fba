// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package guides

import (
	"context"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"

	"github.com/wherry-dev/wherry/examples/guides/v1alpha1" // replace with your API package
)

// +kubebuilder:rbac:groups=web.example.com,resources=sites,verbs=get;list;watch
// +kubebuilder:rbac:groups=web.example.com,resources=sites/status,verbs=patch
// +kubebuilder:rbac:groups=web.example.com,resources=sites/finalizers,verbs=update
// +kubebuilder:rbac:groups="",resources=services,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups=apps,resources=deployments,verbs=get;list;watch;create;patch;delete

type SiteReconciler struct{ client.Client }

func (r *SiteReconciler) SetupWithManager(mgr ctrl.Manager) error {
	return ctrl.NewControllerManagedBy(mgr).
		For(&v1alpha1.Site{}, builder.IgnoreOwnStatus).
		TrackReads().
		Complete(r)
}

func (r *SiteReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var site v1alpha1.Site
	if err := r.Get(ctx, req.NamespacedName, &site); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}

	return keep.Status(ctx, r.Client, &site, r.sync)
}

func (r *SiteReconciler) sync(ctx context.Context, site *v1alpha1.Site) (ctrl.Result, error) {
	children := keep.Children{
		FieldOwner: "site-operator",
		Kinds:      []client.ObjectList{&corev1.ServiceList{}, &appsv1.DeploymentList{}},
	}

	server := deployment(site)
	if err := children.Apply(ctx, r.Client, site, service(site), server); err != nil {
		return ctrl.Result{}, err
	}

	// children.Apply has filled in the Deployment's status.
	return ctrl.Result{}, keep.Ready(server)
}

func service(site *v1alpha1.Site) *corev1.Service {
	labels := map[string]string{"site": site.Name}
	return &corev1.Service{
		Namespace: site.Namespace,
		Name:      site.Name,
		Labels:    labels,
		Spec: corev1.ServiceSpec{
			Selector: map[string]string{"site": site.Name},
			Ports: []corev1.ServicePort{
				{Name: "http", Port: 80, TargetPort: intstr.FromInt32(8080)},
			},
		},
	}
}

func deployment(site *v1alpha1.Site) *appsv1.Deployment {
	labels := map[string]string{"site": site.Name}
	return &appsv1.Deployment{
		Namespace: site.Namespace,
		Name:      site.Name,
		Spec: appsv1.DeploymentSpec{
			Replicas: site.Spec.Replicas,
			Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"site": site.Name}},
			Template: corev1.PodTemplateSpec{
				Labels: labels,
				Spec:   corev1.PodSpec{Containers: []corev1.Container{container(site, "web")}},
			},
		},
	}
}

// container sets the resources that a quota requires, and passes "restricted" Pod Security.
func container(site *v1alpha1.Site, name string, args ...string) corev1.Container {
	return corev1.Container{
		Name:  name,
		Image: site.Spec.Image,
		Args:  args,
		Resources: corev1.ResourceRequirements{
			Requests: corev1.ResourceList{
				"cpu":    resource.MustParse("10m"),
				"memory": resource.MustParse("64Mi"),
			},
			Limits: corev1.ResourceList{
				"cpu":    resource.MustParse("500m"),
				"memory": resource.MustParse("256Mi"),
			},
		},
		SecurityContext: &corev1.SecurityContext{
			RunAsNonRoot:             new(true),
			AllowPrivilegeEscalation: new(false),
			Capabilities:             &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
			SeccompProfile: &corev1.SeccompProfile{
				Type: corev1.SeccompProfileTypeRuntimeDefault,
			},
		},
	}
}
