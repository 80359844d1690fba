// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package permissions

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"

	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/deadline"
	"github.com/wherry-dev/wherry/test/operatortest/internal/audit"
	"github.com/wherry-dev/wherry/test/operatortest/internal/missing"
)

// owners tracks the objects that the operator has named in owner references with
// blockOwnerDeletion. To set such a reference on OpenShift, the operator needs permission to update
// the owner's finalizers. The admission plugin OwnerReferencesPermissionEnforcement enforces that.
//
// The embedded server runs without that plugin, because it would reject writes that other clusters
// accept, such as a reference to a kind that is not installed. Instead, the references are
// collected from the audit log, and CheckOwners checks the permission afterwards.
type owners struct {
	mu        sync.Mutex
	unchecked map[ownerKind]string // the name of one sample owner for each kind still to check
	refused   []missing.Permission // the permissions that CheckOwners has found to be missing
}

// An ownerKind groups owners that need only one check: they are of the same kind, and their
// dependents are in the same namespace.
type ownerKind struct {
	gvk       schema.GroupVersionKind
	namespace string
}

// note records the owners in the audit event of a write by the operator.
func (o *owners) note(e audit.Event) {
	o.mu.Lock()
	defer o.mu.Unlock()

	if o.unchecked == nil {
		o.unchecked = map[ownerKind]string{}
	}
	for _, ref := range blockingReferences(e) {
		o.unchecked[ownerKind{schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind), e.ObjectRef.Namespace}] = ref.Name
	}
}

// blockingReferences returns the owner references with blockOwnerDeletion that the sender of the
// request has set, according to the object's managedFields. References set by others need no
// permission: for example, an operator may label a pod that a ReplicaSet owns.
func blockingReferences(e audit.Event) []metav1.OwnerReference {
	type managedFields struct {
		Manager  string
		FieldsV1 json.RawMessage
	}
	var object struct {
		Metadata struct {
			OwnerReferences []metav1.OwnerReference
			ManagedFields   []managedFields
		}
	}
	if json.Unmarshal(e.ResponseObject, &object) != nil {
		return nil // the response is not a Kubernetes object
	}

	manager := e.FieldManager()
	return slices.DeleteFunc(object.Metadata.OwnerReferences, func(ref metav1.OwnerReference) bool {
		// managedFields identifies an owner reference by the owner's UID.
		setBySender := slices.ContainsFunc(object.Metadata.ManagedFields, func(entry managedFields) bool {
			return entry.Manager == manager && bytes.Contains(entry.FieldsV1, []byte(ref.UID))
		})
		return !setBySender || ref.BlockOwnerDeletion == nil || !*ref.BlockOwnerDeletion
	})
}

// takeUnchecked returns the owners that were noted since the last call.
func (o *owners) takeUnchecked() map[ownerKind]string {
	o.mu.Lock()
	defer o.mu.Unlock()
	pending := maps.Clone(o.unchecked)
	clear(o.unchecked)
	return pending
}

// CheckOwners asks the API server whether the operator may update the finalizers of the owners that
// it has referenced since the last call. MissingForOwners returns the results.
func (c *Checker) CheckOwners(ctx context.Context, admin client.Client) {
	ctx, cancel := deadline.WithGrace(ctx, timeout)
	defer cancel()

	for kind, name := range c.owners.takeUnchecked() {
		// Ignore errors, because the result is only a warning. The usual cause is that the owner's
		// kind is not installed.
		p, allowed, err := c.mayUpdateFinalizers(ctx, admin, kind, name)
		if err != nil || allowed {
			continue
		}

		c.owners.mu.Lock()
		if !slices.Contains(c.owners.refused, p) {
			c.owners.refused = append(c.owners.refused, p)
		}
		c.owners.mu.Unlock()
	}
}

// mayUpdateFinalizers makes the same authorization check as the admission plugin. It returns the
// permission that it checked, and whether the operator has it.
func (c *Checker) mayUpdateFinalizers(
	ctx context.Context, admin client.Client, kind ownerKind, name string,
) (p missing.Permission, allowed bool, err error) {
	mapping, err := admin.RESTMapper().RESTMapping(kind.gvk.GroupKind(), kind.gvk.Version)
	if err != nil {
		return p, false, err
	}

	request := &authorizationv1.ResourceAttributes{
		Verb:        "update",
		Group:       kind.gvk.Group,
		Resource:    mapping.Resource.Resource,
		Subresource: "finalizers",
		Name:        name,
	}
	if mapping.Scope.Name() == meta.RESTScopeNameNamespace {
		request.Namespace = kind.namespace
	}

	p = missing.Permission{
		Verb:      request.Verb,
		Group:     request.Group,
		Resource:  request.Resource + "/finalizers",
		Namespace: request.Namespace,
	}
	if p.Namespace == c.project.Pod.Namespace {
		p.Namespace = missing.OwnNamespace
	}

	// The review names no API version, so this package's authorizer neither allows it nor records
	// it as missing. RBAC alone decides the answer.
	review := &authorizationv1.SubjectAccessReview{Spec: authorizationv1.SubjectAccessReviewSpec{
		ResourceAttributes: request,
		User:               c.authorizer.user,
		Groups: []string{
			"system:authenticated",
			"system:serviceaccounts",
			"system:serviceaccounts:" + c.project.Pod.Namespace,
		},
	}}
	err = admin.Create(ctx, review)
	return p, review.Status.Allowed, err
}

// MissingForOwners returns the missing permissions that CheckOwners has found so far. The operator
// needs them only on clusters such as OpenShift.
func (c *Checker) MissingForOwners() []missing.Permission {
	c.owners.mu.Lock()
	defer c.owners.mu.Unlock()
	return slices.Clone(c.owners.refused)
}
