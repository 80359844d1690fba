// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

// siteReconciler is a small but complete operator, with children, a status and a finalizer. It
// gives each Site a Deployment, a Service, and a ConfigMap for each page.
type siteReconciler struct {
	client.Client
	cleanUp func() error // runs when a Site is deleted
}

// siteChildren is the set of children that siteReconciler applies.
var siteChildren = childSet(&corev1.ConfigMapList{}, &corev1.ServiceList{}, &appsv1.DeploymentList{})

func (r *siteReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var site Site
	if err := r.Get(ctx, req.NamespacedName, &site); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	return keep.Status(ctx, r.Client, &site, r.sync)
}

// sync does the work. keep.Status turns its error into the Site's conditions.
func (r *siteReconciler) sync(ctx context.Context, site *Site) (ctrl.Result, error) {
	if done, err := keep.Finalizer(ctx, r.Client, site, "example.com/unregister", r.cleanUp); done {
		return ctrl.Result{}, err
	}

	deployment := deploymentFor(site)
	children := append(configMapsFor(site), serviceFor(site), deployment)
	if err := siteChildren.Apply(ctx, r.Client, site, children...); err != nil {
		return ctrl.Result{}, err
	}

	// Apply has filled deployment with what is stored, including its status.
	site.Status.Available = deployment.Status.AvailableReplicas
	return ctrl.Result{}, keep.Ready(deployment)
}

// startOperator runs a siteReconciler until stop is called or the test ends.
func (f *fixture) startOperator(options ctrl.Options, cleanUp func() error) (stop func()) {
	mgr := f.newManager(options)
	reconciler := &siteReconciler{Client: mgr.GetClient(), cleanUp: cleanUp}
	counting := reconcile.Func(func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
		defer f.finishedReconciles.Add(1)
		return reconciler.Reconcile(ctx, req)
	})

	sites := ctrl.NewControllerManagedBy(mgr).For(&Site{}, builder.IgnoreOwnStatus).TrackReads()
	f.must(sites.Complete(counting))
	return f.start(mgr)
}

func noCleanUp() error { return nil }

// configMapsFor returns a ConfigMap named "<site>-<page>" for each page.
func configMapsFor(site *Site) []client.Object {
	var configMaps []client.Object
	for page, text := range site.Spec.Pages {
		configMaps = append(configMaps, &corev1.ConfigMap{
			ObjectMeta: metav1.ObjectMeta{Namespace: site.Namespace, Name: site.Name + "-" + page},
			Data:       map[string]string{"index.html": text},
		})
	}
	return configMaps
}

func serviceFor(site *Site) *corev1.Service {
	return &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Namespace: site.Namespace, Name: site.Name},
		Spec: corev1.ServiceSpec{
			Selector: map[string]string{"site": site.Name},
			Ports:    []corev1.ServicePort{{Port: 80}},
		},
	}
}

// deploymentFor returns a Deployment whose labels, selector and pod labels share one map, as they
// do in many operators.
func deploymentFor(site *Site) *appsv1.Deployment {
	labels := map[string]string{"site": site.Name}
	return &appsv1.Deployment{
		ObjectMeta: metav1.ObjectMeta{Namespace: site.Namespace, Name: site.Name, Labels: labels},
		Spec: appsv1.DeploymentSpec{
			Selector: &metav1.LabelSelector{MatchLabels: labels},
			Template: corev1.PodTemplateSpec{
				ObjectMeta: metav1.ObjectMeta{Labels: labels},
				Spec: corev1.PodSpec{
					Containers: []corev1.Container{{
						Name:  "web",
						Image: site.Spec.Image,
						Ports: []corev1.ContainerPort{{ContainerPort: 80}},
					}},
					Volumes: []corev1.Volume{{
						Name:         "cache",
						VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}},
					}},
				},
			},
		},
	}
}
