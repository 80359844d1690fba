// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"

	"example.com/shop/api/v1alpha1"
)

// +kubebuilder:rbac:groups=shop.example.com,resources=stores,verbs=patch
// +kubebuilder:rbac:groups="",resources=podtemplates,resourceNames=standard,verbs=patch

// mistake selects a bug, so that one build serves all cases. Without it, the reconciler is correct.
var mistake = os.Getenv("MISTAKE")

var processID = "hidden-" + rand.Text()

func (r *StoreReconciler) syncStore(ctx context.Context, obj *v1alpha1.Store) (ctrl.Result, error) {
	cleanUp := func() error {
		if mistake == "cleanup" && obj.Spec.LogLevel == "" {
			return keep.Waiting("Stuck", "the cleanup needs a log level")
		}
		return nil
	}
	if done, err := keep.Finalizer(ctx, r.Client, obj, "shop.example.com/store", cleanUp); done {
		return ctrl.Result{}, err
	}

	if obj.Spec.TLS && obj.Spec.Certificate == nil && mistake != "switch" {
		return ctrl.Result{}, keep.Stalled("NoCertificate", "tls needs a certificate")
	}

	// The role rightly allows only one name.
	if name := obj.Spec.PodTemplate; name != "" {
		template := &corev1.PodTemplate{ObjectMeta: ctrl.ObjectMeta{Namespace: obj.Namespace, Name: name}}
		if err := r.Patch(ctx, template, client.RawPatch("application/merge-patch+json", []byte("{}"))); err != nil {
			return ctrl.Result{}, err
		}
	}

	var password client.Object = &corev1.Secret{
		ObjectMeta: ctrl.ObjectMeta{Namespace: obj.Namespace, Name: obj.Name},
		Data:       map[string][]byte{"password": []byte("hidden-" + rand.Text())},
	}
	if mistake != "password" {
		password = keep.With(password, keep.Once, keep.Retain)
	}

	server := storeServer(obj)
	var child client.Object = server
	if obj.Spec.Autoscaled {
		child = keep.With(server, keep.Initial("spec.replicas"))
	}

	children := keep.Children{FieldOwner: "store", Kinds: []client.ObjectList{&corev1.SecretList{}, &appsv1.StatefulSetList{}}}
	if err := children.Apply(ctx, r.Client, obj, password, child); err != nil {
		return ctrl.Result{}, err
	}
	return ctrl.Result{}, keep.Ready(server)
}

func storeServer(obj *v1alpha1.Store) *appsv1.StatefulSet {
	labels := map[string]string{"store": obj.Name}
	server := &appsv1.StatefulSet{ObjectMeta: ctrl.ObjectMeta{Namespace: obj.Namespace, Name: obj.Name, Annotations: obj.Spec.Annotations}}
	server.Spec.Replicas = obj.Spec.Replicas
	server.Spec.Selector = &metav1.LabelSelector{MatchLabels: labels}
	server.Spec.Template.Labels = labels
	server.Spec.Template.Spec.Containers = []corev1.Container{storeContainer(obj.Spec)}

	switch mistake {
	case "seconds":
		server.Spec.Template.Annotations = map[string]string{"started": fmt.Sprint("hidden-", time.Now().Unix())}
	case "nanoseconds":
		server.Spec.Template.Annotations = map[string]string{"started": fmt.Sprint("hidden-", time.Now().UnixNano())}
	case "process":
		server.Spec.Template.Annotations = map[string]string{"started": processID}
	}

	if storage := obj.Spec.Storage; storage != nil {
		claim := corev1.PersistentVolumeClaim{ObjectMeta: ctrl.ObjectMeta{Name: "data"}}
		claim.Spec.AccessModes = []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}
		claim.Spec.StorageClassName = storage.Class
		if storage.Size != nil || mistake != "size" {
			claim.Spec.Resources.Requests = corev1.ResourceList{"storage": *cmp.Or(storage.Size, new(resource.MustParse("1Gi")))}
		}
		server.Spec.VolumeClaimTemplates = []corev1.PersistentVolumeClaim{claim}
	}
	return server
}

func storeContainer(spec v1alpha1.StoreSpec) corev1.Container {
	container := corev1.Container{
		Name:            "store",
		Image:           spec.Image,
		ImagePullPolicy: corev1.PullPolicy(spec.PullPolicy), // an invented one is invalid
		Args:            append([]string{"--log=" + spec.LogLevel}, spec.Args...),
		Ports:           []corev1.ContainerPort{{ContainerPort: cmp.Or(spec.Port, 80)}},
	}
	if spec.Resources != nil || mistake == "resources" {
		container.Resources = *spec.Resources
	}
	if mistake == "tag" {
		container.Args = append(container.Args, strings.Split(spec.Image, ":")[1])
	}
	if spec.TLS {
		container.Args = append(container.Args, *spec.Certificate)
	}
	return container
}

func isLabelled(secret client.Object) bool {
	return mistake != "map" || secret.GetLabels()["absent"][0] == 'y'
}

func ownerOfSecret(_ context.Context, secret client.Object) []ctrl.Request {
	if mistake == "map" {
		_ = secret.GetOwnerReferences()[0]
	}
	return nil
}
