// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/predicate"

	"example.com/shop/api/v1alpha1"
	"example.com/shop/internal/planted"
)

// +kubebuilder:rbac:groups=shop.example.com,resources=stores,verbs=get;list;watch;patch
// +kubebuilder:rbac:groups=shop.example.com,resources=stores/status,verbs=patch
// +kubebuilder:rbac:groups=shop.example.com,resources=stores/finalizers,verbs=update
// +kubebuilder:rbac:groups="",resources=podtemplates,resourceNames=standard,verbs=patch

// confidential begins each value that changes. The test checks that no failure shows such a value.
const confidential = "confidential-"

var processID = confidential + rand.Text()

// StoreReconciler keeps a StatefulSet and a retained password for each Store.
type StoreReconciler struct{ client.Client }

func (r *StoreReconciler) SetupWithManager(mgr ctrl.Manager) error {
	onlyLabelled := builder.WithPredicates(predicate.NewPredicateFuncs(isLabelled))
	return ctrl.NewControllerManagedBy(mgr).
		For(&v1alpha1.Store{}, builder.IgnoreOwnStatus).
		TrackReads().
		WatchesMetadata(&corev1.Secret{}, handler.EnqueueRequestsFromMapFunc(ownerOfSecret), onlyLabelled).
		Complete(r)
}

func (r *StoreReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var obj v1alpha1.Store
	if err := r.Get(ctx, req.NamespacedName, &obj); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	return keep.Status(ctx, r.Client, &obj, r.sync)
}

func (r *StoreReconciler) sync(ctx context.Context, obj *v1alpha1.Store) (ctrl.Result, error) {
	cleanUp := func() error {
		if planted.Is("cleanup never ends") {
			return keep.Waiting("Stuck", "the cleanup never ends")
		}
		if planted.Is("cleanup needs logLevel") && obj.Spec.LogLevel == "" {
			return keep.Waiting("Stuck", "the cleanup needs a log level")
		}
		return nil
	}
	if done, err := keep.Finalizer(ctx, r.Client, obj, "shop.example.com/store", cleanUp); done {
		return ctrl.Result{}, err
	}

	if obj.Spec.TLS && obj.Spec.Certificate == nil && !planted.Is("tls needs certificate") {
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
		Data:       map[string][]byte{"password": []byte(confidential + rand.Text())},
	}
	if !planted.Is("new password in each reconcile") {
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
	if planted.Is("start time in the Secret's metadata") {
		if err := r.annotateSecret(ctx, obj); err != nil {
			return ctrl.Result{}, err
		}
	}
	return ctrl.Result{}, keep.Ready(server)
}

// annotateSecret uses PartialObjectMetadata, so the API server's response does not name the kind.
func (r *StoreReconciler) annotateSecret(ctx context.Context, obj *v1alpha1.Store) error {
	secret := &metav1.PartialObjectMetadata{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"},
		ObjectMeta: ctrl.ObjectMeta{Namespace: obj.Namespace, Name: obj.Name},
	}
	patch := fmt.Appendf(nil, `{"metadata":{"annotations":{"started":%q}}}`, processID)
	return r.Patch(ctx, secret, client.RawPatch("application/merge-patch+json", patch))
}

func storeServer(obj *v1alpha1.Store) *appsv1.StatefulSet {
	labels := map[string]string{"store": obj.Name}
	server := &appsv1.StatefulSet{ObjectMeta: ctrl.ObjectMeta{Namespace: obj.Namespace, Name: obj.Name, Annotations: obj.Spec.Annotations}}
	server.Spec.Replicas = obj.Spec.Replicas
	server.Spec.Selector = &metav1.LabelSelector{MatchLabels: labels}
	server.Spec.Template.Labels = labels
	server.Spec.Template.Spec.Containers = []corev1.Container{storeContainer(obj.Spec)}

	switch {
	case planted.Is("time in seconds"):
		server.Spec.Template.Annotations = map[string]string{"started": fmt.Sprint(confidential, time.Now().Unix())}
	case planted.Is("time in nanoseconds"):
		server.Spec.Template.Annotations = map[string]string{"started": fmt.Sprint(confidential, time.Now().UnixNano())}
	case planted.Is("value of the process"):
		server.Spec.Template.Annotations = map[string]string{"started": processID}
	}

	if storage := obj.Spec.Storage; storage != nil {
		claim := corev1.PersistentVolumeClaim{ObjectMeta: ctrl.ObjectMeta{Name: "data"}}
		claim.Spec.AccessModes = []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}
		claim.Spec.StorageClassName = storage.Class
		if storage.Size != nil || !planted.Is("no default size") {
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
	if spec.Resources != nil || planted.Is("nil resources") {
		container.Resources = *spec.Resources
	}
	if planted.Is("image needs a tag") {
		container.Args = append(container.Args, strings.Split(spec.Image, ":")[1])
	}
	if spec.TLS {
		container.Args = append(container.Args, *spec.Certificate)
	}
	return container
}

func isLabelled(secret client.Object) bool {
	if planted.Is("panics in event handlers") {
		return secret.GetLabels()["absent"][0] == 'y'
	}
	return true
}

func ownerOfSecret(_ context.Context, secret client.Object) []ctrl.Request {
	if planted.Is("panics in event handlers") {
		_ = secret.GetOwnerReferences()[0]
	}
	return nil
}
