// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controllerutil

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client"
)

// OperationResult says what CreateOrUpdate or CreateOrPatch did.
type OperationResult string

// The results of CreateOrUpdate and CreateOrPatch.
const (
	// OperationResultNone means that nothing was written.
	OperationResultNone OperationResult = "unchanged"
	// OperationResultCreated means that the object was created.
	OperationResultCreated OperationResult = "created"
	// OperationResultUpdated means that the object was changed, but not its status.
	OperationResultUpdated OperationResult = "updated"
	// OperationResultUpdatedStatus means that the object and its status were changed.
	OperationResultUpdatedStatus OperationResult = "updatedStatus"
	// OperationResultUpdatedStatusOnly means that only the status was changed.
	OperationResultUpdatedStatusOnly OperationResult = "updatedStatusOnly"
)

// MutateFn changes an object to its desired state. It must not change the name
// or namespace.
type MutateFn func() error

// CreateOrUpdate creates the object, or updates it if it exists. f is called
// with obj after it was read, or as it was passed if it does not exist, and
// sets the desired state. If f changes nothing, nothing is written. The status
// is not written.
//
// Do not reset fields to which the server applies defaults: if f sets such a
// field to another value than the server does, every call writes the object.
func CreateOrUpdate(ctx context.Context, c client.Client, obj client.Object, f MutateFn) (OperationResult, error) {
	found, err := getIfExists(ctx, c, obj)
	if err != nil {
		return OperationResultNone, err
	}
	if !found {
		return create(ctx, c, obj, f)
	}
	existing := obj.DeepCopyObject()
	if err := mutate(f, obj); err != nil {
		return OperationResultNone, err
	}
	// The strict comparison is three times as quick, and usually enough.
	if reflect.DeepEqual(existing, obj) || equality.Semantic.DeepEqual(existing, obj) {
		return OperationResultNone, nil
	}
	if err := c.Update(ctx, obj); err != nil {
		return OperationResultNone, err
	}
	return OperationResultUpdated, nil
}

// CreateOrPatch creates the object, or patches it if it exists. f is called as
// in CreateOrUpdate. Only the changes of f are sent; if it changed the status,
// that is patched too. When the object is created, the status is not written.
func CreateOrPatch(ctx context.Context, c client.Client, obj client.Object, f MutateFn) (OperationResult, error) {
	found, err := getIfExists(ctx, c, obj)
	if err != nil {
		return OperationResultNone, err
	}
	if !found {
		return create(ctx, c, obj, f)
	}
	before, ok := obj.DeepCopyObject().(client.Object)
	if !ok {
		return OperationResultNone, fmt.Errorf("a copy of %T is not a client.Object", obj)
	}
	if err := mutate(f, obj); err != nil {
		return OperationResultNone, err
	}
	if reflect.DeepEqual(before, obj) { // much quicker than converting both
		return OperationResultNone, nil
	}
	oldRest, oldStatus, err := splitStatus(before)
	if err != nil {
		return OperationResultNone, err
	}
	newRest, newStatus, err := splitStatus(obj)
	if err != nil {
		return OperationResultNone, err
	}
	result := OperationResultNone
	if !equality.Semantic.DeepEqual(oldRest, newRest) {
		if err := c.Patch(ctx, obj, client.MergeFrom(before)); err != nil {
			return result, err
		}
		result = OperationResultUpdated
	}
	if equality.Semantic.DeepEqual(oldStatus, newStatus) {
		return result, nil
	}
	if err := patchStatus(ctx, c, obj, before, newStatus, result); err != nil {
		return result, err
	}
	if result == OperationResultUpdated {
		return OperationResultUpdatedStatus, nil
	}
	return OperationResultUpdatedStatusOnly, nil
}

// patchStatus writes the desired status. After the object was patched, obj
// contains the server's response with the old status.
func patchStatus(ctx context.Context, c client.Client, obj, before client.Object, status any, done OperationResult) error {
	base := before
	if done == OperationResultUpdated {
		updated, ok := obj.DeepCopyObject().(client.Object)
		if !ok {
			return fmt.Errorf("a copy of %T is not a client.Object", obj)
		}
		base = updated
		if err := setStatus(obj, status); err != nil {
			return err
		}
	}
	return c.Status().Patch(ctx, obj, client.MergeFrom(base))
}

func getIfExists(ctx context.Context, c client.Client, obj client.Object) (found bool, err error) {
	err = c.Get(ctx, client.ObjectKeyFromObject(obj), obj)
	return err == nil, client.IgnoreNotFound(err)
}

func create(ctx context.Context, c client.Client, obj client.Object, f MutateFn) (OperationResult, error) {
	if err := mutate(f, obj); err != nil {
		return OperationResultNone, err
	}
	if err := c.Create(ctx, obj); err != nil {
		if apierrors.IsAlreadyExists(err) {
			// The cache did not have the object yet.
			return OperationResultNone, fmt.Errorf("the object was created in the meantime, or the cache is not up to date: %w", err)
		}
		return OperationResultNone, err
	}
	return OperationResultCreated, nil
}

func mutate(f MutateFn, obj client.Object) error {
	if f == nil {
		return nil
	}
	key := client.ObjectKeyFromObject(obj)
	if err := f(); err != nil {
		return err
	}
	if changed := client.ObjectKeyFromObject(obj); changed != key {
		return fmt.Errorf("the MutateFn must not change the namespace or name of the object: it changed %s to %s", key, changed)
	}
	return nil
}

// splitStatus returns the status of an object and everything else.
func splitStatus(obj client.Object) (rest map[string]any, status any, err error) {
	rest, err = runtime.DefaultUnstructuredConverter.ToUnstructured(obj)
	if err != nil {
		return nil, nil, err
	}
	rest = maps.Clone(rest) // for an unstructured object, this is its own content
	status = rest["status"]
	delete(rest, "status")
	return rest, status, nil
}

// setStatus replaces the status of an object.
func setStatus(obj client.Object, status any) error {
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(obj)
	if err != nil {
		return err
	}
	delete(content, "status")
	if status != nil {
		content["status"] = status
	}
	if u, ok := obj.(runtime.Unstructured); ok {
		u.SetUnstructuredContent(content)
		return nil
	}
	v := reflect.ValueOf(obj)
	if v.Kind() != reflect.Pointer || v.IsNil() {
		return errors.New("the object is not a pointer")
	}
	v.Elem().SetZero()
	return runtime.DefaultUnstructuredConverter.FromUnstructured(content, obj)
}
