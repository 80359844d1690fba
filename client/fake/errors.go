// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"fmt"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// conflictText ends the error for a write with an old resourceVersion. It is the text of
// controller-runtime's fake client rather than the server's, because tests compare it.
const conflictText = "object was modified"

const versionOnCreate = "resourceVersion can not be set for Create requests"

func (k *kind) notFound(name string) error { return apierrors.NewNotFound(k.resource(), name) }

// noSubresource is the error for a subresource that the kind does not have. It is a NotFound error, as on the
// server.
func (k *kind) noSubresource(name, subresource string) error {
	err := apierrors.NewNotFound(k.resource(), name)
	err.ErrStatus.Message += fmt.Sprintf(": %s has no subresource %q", k.gvk.Kind, subresource)
	if subresource == statusField {
		err.ErrStatus.Message += "; if its CustomResourceDefinition has one, add the kind to WithStatusSubresource"
	}
	return err
}

func (k *kind) conflict(name string, err error) error {
	return apierrors.NewConflict(k.resource(), name, err)
}

func (k *kind) invalid(name string, errs ...*field.Error) error {
	return apierrors.NewInvalid(k.gvk.GroupKind(), name, errs)
}

func (k *kind) nameRequired(why string) error {
	return k.invalid("", field.Required(field.NewPath("metadata", "name"), why))
}

// invalidVersion has the resource in place of the kind, and preconditionConflict the kind in place of the
// resource, as on the server.
func (k *kind) invalidVersion(name string) error {
	gk := schema.GroupKind{Group: k.gvk.Group, Kind: k.gvr.Resource}
	return apierrors.NewInvalid(gk, name, field.ErrorList{
		field.Invalid(field.NewPath("metadata", "resourceVersion"), 0, "must be specified for an update"),
	})
}

func (k *kind) preconditionConflict(name string, err error) error {
	return apierrors.NewConflict(schema.GroupResource{Group: k.gvk.Group, Resource: k.gvk.Kind}, name, err)
}

// uidConflict is the server's error for a write with another UID than that of the stored object.
func (k *kind) uidConflict(name string, given, stored types.UID) error {
	return k.conflict(name, fmt.Errorf("Precondition failed: UID in precondition: %s, UID in object meta: %s", given, stored))
}

func badRequestf(format string, args ...any) error {
	return apierrors.NewBadRequest(fmt.Sprintf(format, args...))
}

// invalidOptions is the error for invalid options.
func invalidOptions(kind string, errs ...*field.Error) error {
	return apierrors.NewInvalid(schema.GroupKind{Group: "meta.k8s.io", Kind: kind}, "", errs)
}

// unprocessable is the error for a valid patch that cannot be applied. Unlike the server's, it has the cause.
func (k *kind) unprocessable(err error) error {
	return &apierrors.StatusError{ErrStatus: metav1.Status{
		Status: metav1.StatusFailure, Code: http.StatusUnprocessableEntity,
		Reason: metav1.StatusReasonInvalid, Message: "the server rejected our request due to an error in our request: " + err.Error(),
		Details: &metav1.StatusDetails{Causes: []metav1.StatusCause{{
			Type: metav1.CauseTypeUnexpectedServerResponse, Message: err.Error(),
		}}},
	}}
}

// unsupportedPatch is the error for a patch type that the resource does not support.
func (k *kind) unsupportedPatch() error {
	err := &apierrors.StatusError{ErrStatus: metav1.Status{
		Status: metav1.StatusFailure, Code: http.StatusUnsupportedMediaType, Reason: metav1.StatusReasonUnsupportedMediaType,
		Message: fmt.Sprintf("the body of the request was in an unknown format - accepted media types include: %s, %s, %s",
			types.JSONPatchType, types.MergePatchType, types.ApplyYAMLPatchType),
	}}
	if isBuiltin(k.gvk.Group) {
		err.ErrStatus.Message = "415: Unsupported Media Type"
	}
	return err
}

// noDeleteCollection is the error if the server does not support deleting a collection, with the hint that the
// live client adds. For built-in kinds it is MethodNotAllowed, for custom resources NotFound.
func (k *kind) noDeleteCollection(why string) error {
	err := &apierrors.StatusError{ErrStatus: metav1.Status{
		Status: metav1.StatusFailure, Code: http.StatusMethodNotAllowed, Reason: metav1.StatusReasonMethodNotAllowed,
		Message: "the server does not allow this method on the requested resource",
	}}
	if !isBuiltin(k.gvk.Group) {
		err.ErrStatus.Code, err.ErrStatus.Reason = http.StatusNotFound, metav1.StatusReasonNotFound
		err.ErrStatus.Message = "404 page not found"
	}
	err.ErrStatus.Message += fmt.Sprintf(" (delete all of %s: %s)", k.gvk.GroupKind(), why)
	return err
}
