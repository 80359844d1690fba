// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
)

var namespaceKind = corev1.SchemeGroupVersion.WithKind("Namespace")

// requireNamespace returns an error if a request for a namespaced kind has no namespace, like a live client.
func (e *engine) requireNamespace(k *kind, key types.NamespacedName) error {
	if e.behaviour.has(Namespaces) && k.namespaced() && key.Namespace == "" {
		return fmt.Errorf("%s %q: namespace is required: %s are namespaced, set the namespace of the key or object", k.gvk.Kind, key.Name, k.gvr.Resource)
	}
	return nil
}

// checkNamespace returns an error if obj cannot be created because its namespace does not exist or is
// terminating.
func (e *engine) checkNamespace(k *kind, obj client.Object) error {
	if !e.behaviour.has(Namespaces) || !k.namespaced() {
		return nil
	}
	ns := obj.GetNamespace()
	namespaces := e.kindFor(namespaceKind)
	r, err := e.storage.get(namespaces, types.NamespacedName{Name: ns})
	if err != nil {
		return err
	}
	if r == nil {
		return namespaces.notFound(ns)
	}
	if r.obj.GetDeletionTimestamp() == nil {
		return nil
	}
	refused := apierrors.NewForbidden(k.resource(), obj.GetName(), errors.New("unable to create new content in namespace "+ns+" because it is being terminated"))
	refused.ErrStatus.Details.Causes = append(refused.ErrStatus.Details.Causes, metav1.StatusCause{
		Type: corev1.NamespaceTerminatingCause, Message: "namespace " + ns + " is being terminated", Field: "metadata.namespace",
	})
	return refused
}

// isNonEmptyNamespace reports whether obj is a namespace that contains objects.
func (e *engine) isNonEmptyNamespace(w *write, obj client.Object) bool {
	m, ok := e.storage.(memoryStorage)
	return ok && w.k.gvk == namespaceKind && e.behaviour.has(Namespaces) && m.anyIn(obj.GetName())
}

// terminateNamespace marks a namespace as terminating and deletes its objects, like the namespace controller.
// The namespace remains until the last object is removed.
func (e *engine) terminateNamespace(w *write, old *record, next client.Object) (client.Object, error) {
	if ns, ok := next.(*corev1.Namespace); ok {
		ns.Status.Phase = corev1.NamespaceTerminating
	}
	shown, err := e.commit(w, old, next)
	m, ok := e.storage.(memoryStorage) // a tracker cannot list the objects of all kinds
	if err != nil || w.dryRun || !ok {
		return shown, err
	}
	return shown, m.eachIn(w.key.Name, func(id kindAndKey, r *record) error {
		one := &write{k: e.kindFor(id.gvk), key: id.key}
		_, err := e.deleteLocked(one, r, &metav1.DeleteOptions{})
		return err
	})
}

// finishNamespace removes a terminating namespace when it is empty.
func (e *engine) finishNamespace(namespace string) error {
	m, ok := e.storage.(memoryStorage)
	if !ok || namespace == "" || !e.behaviour.has(Namespaces) || m.anyIn(namespace) {
		return nil
	}
	w := &write{k: e.kindFor(namespaceKind), key: types.NamespacedName{Name: namespace}}
	ns, err := e.storage.get(w.k, w.key)
	if err != nil || ns == nil || ns.obj.GetDeletionTimestamp() == nil || len(ns.obj.GetFinalizers()) > 0 {
		return err
	}
	_, err = e.removeRecord(w, ns, ns.obj)
	return err
}
