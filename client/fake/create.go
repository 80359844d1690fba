// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/apimachinery/pkg/util/rand"
	"k8s.io/apimachinery/pkg/util/uuid"

	"github.com/wherry-dev/wherry/client"
)

const (
	// suffixLength and maxPrefix are the lengths that the server uses for generated names.
	suffixLength = 5
	maxPrefix    = 63 - suffixLength
)

// create stores obj, which must be in stored form. The engine takes ownership of it.
func (e *engine) create(w *write, obj client.Object) (client.Object, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.createLocked(w, obj)
}

func (e *engine) createLocked(w *write, obj client.Object) (client.Object, error) {
	k := w.k
	if obj.GetResourceVersion() != "" {
		return nil, apierrors.NewBadRequest(versionOnCreate)
	}
	obj.SetNamespace(k.namespace(obj.GetNamespace()))
	obj.SetDeletionTimestamp(nil)
	obj.SetDeletionGracePeriodSeconds(nil)
	obj.SetSelfLink("")
	if e.behaviour.has(Identity) {
		obj.SetUID(uuid.NewUUID())
		obj.SetCreationTimestamp(now())
	}
	if e.behaviour.has(Generations) {
		if k.has(hasGeneration) {
			obj.SetGeneration(1)
		}
	}
	if e.behaviour.has(StatusReset) && k.has(hasStatus) {
		var err error
		if obj, err = e.withPart(k, obj, nil, statusField); err != nil {
			return nil, err
		}
		setInitialStatus(obj)
	}
	if err := e.checkNamespace(k, obj); err != nil {
		return nil, err
	}
	if err := e.generateName(k, obj); err != nil {
		return nil, err
	}
	if err := e.validate(k, obj); err != nil {
		return nil, err
	}
	w.key = types.NamespacedName{Namespace: obj.GetNamespace(), Name: obj.GetName()}
	old, err := e.storage.get(k, w.key)
	if err != nil {
		return nil, err
	}
	if old != nil {
		return nil, apierrors.NewAlreadyExists(k.resource(), w.key.Name)
	}
	return e.commit(w, nil, obj)
}

// setInitialStatus sets the status that the server gives to new objects of some kinds.
func setInitialStatus(obj client.Object) {
	switch obj := obj.(type) {
	case *corev1.Pod:
		obj.Status.Phase = corev1.PodPending
	case *corev1.Namespace:
		obj.Status.Phase = corev1.NamespaceActive
	case *corev1.PersistentVolumeClaim:
		obj.Status.Phase = corev1.ClaimPending
	case *corev1.PersistentVolume:
		obj.Status.Phase = corev1.VolumePending
	}
}

// generateName sets an unused name based on generateName, if the object has no name.
func (e *engine) generateName(k *kind, obj client.Object) error {
	if obj.GetName() != "" {
		return nil
	}
	prefix := obj.GetGenerateName()
	if prefix == "" {
		if e.behaviour.has(Validation) {
			return k.nameRequired("name or generateName is required")
		}
		return k.nameRequired("name is required")
	}
	if len(prefix) > maxPrefix {
		prefix = prefix[:maxPrefix]
	}
	for {
		obj.SetName(prefix + rand.String(suffixLength))
		taken, err := e.storage.get(k, client.ObjectKeyFromObject(obj))
		if err != nil || taken == nil {
			return err
		}
	}
}

// preload stores an object of the builder. declared is the kind in its original TypeMeta.
func (e *engine) preload(k *kind, obj client.Object, declared schema.GroupVersionKind) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	obj.SetNamespace(k.namespace(obj.GetNamespace()))
	_, tracked := e.storage.(trackerStorage) // a test's own tracker may not care for managedFields
	if err := managedfields.ValidateManagedFields(obj.GetManagedFields()); err != nil && !tracked {
		return badRequestf("invalid managedFields: %v", err)
	}
	if obj.GetDeletionTimestamp() != nil && len(obj.GetFinalizers()) == 0 && !k.has(graceful) {
		return apierrors.NewBadRequest("refusing to create obj " + obj.GetName() + " with metadata.deletionTimestamp but no finalizers")
	}
	if e.behaviour.has(Identity) {
		if obj.GetUID() == "" {
			obj.SetUID(uuid.NewUUID())
		}
		if obj.GetCreationTimestamp() == (metav1.Time{}) {
			obj.SetCreationTimestamp(now())
		}
	}
	if e.behaviour.has(Generations) && k.has(hasGeneration) && obj.GetGeneration() == 0 {
		obj.SetGeneration(1)
	}
	key := client.ObjectKeyFromObject(obj)
	old, err := e.storage.get(k, key)
	if err != nil {
		return err
	}
	if old != nil {
		return apierrors.NewAlreadyExists(k.resource(), key.Name)
	}
	obj.SetResourceVersion(e.versions.preloaded(obj.GetResourceVersion()))
	return e.storage.put(k, key, &record{obj: obj, declared: declared, preloaded: true}, nil)
}
