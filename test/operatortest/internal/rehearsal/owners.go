// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync"

	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/test/internal/deadline"
	"github.com/wherry-dev/wherry/test/operatortest/internal/missing"
)

// owners are the objects that the operator has named in owner references with blockOwnerDeletion. For such a reference, the admission
// plugin OwnerReferencesPermissionEnforcement, which OpenShift runs, demands the permission to update the owner's finalizers.
//
// The server here runs without that plugin, because it would reject writes that other clusters accept, such as a reference to a kind
// that is not installed. So the references are read from the audit log, and the permission is checked afterwards.
type owners struct {
	mu        sync.Mutex
	unchecked map[ownerKind]string // the name of one owner
	refused   []missing.Permission
}

// ownerKind is the kind of some owners, with the namespace of their children.
type ownerKind struct {
	gvk       schema.GroupVersionKind
	namespace string
}

// note takes the owners from a write of the operator.
func (o *owners) note(e auditEvent) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.unchecked == nil {
		o.unchecked = map[ownerKind]string{}
	}
	for _, ref := range blockingReferences(e) {
		o.unchecked[ownerKind{schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind), e.ObjectRef.Namespace}] = ref.Name
	}
}

// blockingReferences returns the owner references with blockOwnerDeletion that the sender of a request has set. Those of others need no
// permission: an operator may label a pod that a ReplicaSet owns. The managed fields tell who has set which.
func blockingReferences(e auditEvent) []metav1.OwnerReference {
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
		return nil // the response is no object
	}
	manager := fieldManager(e)
	return slices.DeleteFunc(object.Metadata.OwnerReferences, func(ref metav1.OwnerReference) bool {
		isOwn := slices.ContainsFunc(object.Metadata.ManagedFields, func(entry managedFields) bool {
			return entry.Manager == manager && bytes.Contains(entry.FieldsV1, []byte(ref.UID))
		})
		return !isOwn || ref.BlockOwnerDeletion == nil || !*ref.BlockOwnerDeletion
	})
}

// fieldManager returns the name under which the API server has recorded the fields of a request.
func fieldManager(e auditEvent) string {
	_, rawQuery, _ := strings.Cut(e.RequestURI, "?")
	query, _ := url.ParseQuery(rawQuery) // it returns all that is valid
	program, _, _ := strings.Cut(e.UserAgent, "/")
	return cmp.Or(query.Get("fieldManager"), program)
}

// takeUnchecked returns the owners that were noted since the last call.
func (o *owners) takeUnchecked() map[ownerKind]string {
	o.mu.Lock()
	defer o.mu.Unlock()
	taken := maps.Clone(o.unchecked)
	clear(o.unchecked)
	return taken
}

// CheckOwners asks the server whether the operator may update the finalizers of the owners that it has named since the last call.
// Stop calls it too. OwnerWarning has the result.
func (r *Rehearsal) CheckOwners(ctx context.Context) {
	ctx, cancel := deadline.WithGrace(ctx, timeout)
	defer cancel()
	for kind, name := range r.owners.takeUnchecked() {
		// An error is no failure, because the result is only a warning. Usually the owner's kind is not installed.
		p, allowed, err := r.mayUpdateFinalizers(ctx, kind, name)
		if err != nil || allowed {
			continue
		}
		r.owners.mu.Lock()
		if !slices.Contains(r.owners.refused, p) {
			r.owners.refused = append(r.owners.refused, p)
		}
		r.owners.mu.Unlock()
	}
}

// mayUpdateFinalizers asks the question of the admission plugin. p is the permission that it is about.
func (r *Rehearsal) mayUpdateFinalizers(ctx context.Context, kind ownerKind, name string) (p missing.Permission, allowed bool, err error) {
	mapping, err := r.admin.RESTMapper().RESTMapping(kind.gvk.GroupKind(), kind.gvk.Version)
	if err != nil {
		return p, false, err
	}
	request := &authorizationv1.ResourceAttributes{
		Verb: "update", Group: kind.gvk.Group, Resource: mapping.Resource.Resource, Subresource: "finalizers", Name: name,
	}
	if mapping.Scope.Name() == meta.RESTScopeNameNamespace {
		request.Namespace = kind.namespace
	}
	p = missing.Permission{Verb: request.Verb, Group: request.Group, Resource: request.Resource + "/finalizers", Namespace: request.Namespace}
	if p.Namespace == r.manifests.namespace {
		p.Namespace = missing.OwnNamespace
	}
	// The review names no version, so the authorizer of this package neither permits it nor notes it as missing.
	review := &authorizationv1.SubjectAccessReview{Spec: authorizationv1.SubjectAccessReviewSpec{
		ResourceAttributes: request, User: r.authorizer.user,
		Groups: []string{"system:authenticated", "system:serviceaccounts", "system:serviceaccounts:" + r.manifests.namespace},
	}}
	err = r.admin.Create(ctx, review)
	return p, review.Status.Allowed, err
}

// OwnerHeading explains the list of OwnerWarning.
const OwnerHeading = `Warning: on OpenShift, the operator could not create its children ("cannot set blockOwnerDeletion").`

// OwnerWarning returns what the operator lacks only on clusters such as OpenShift, as far as CheckOwners has found it.
func (r *Rehearsal) OwnerWarning() missing.List {
	r.owners.mu.Lock()
	defer r.owners.mu.Unlock()
	if len(r.owners.refused) == 0 {
		return missing.List{}
	}
	return missing.Read(r.options.Dir).Permissions(r.owners.refused, r.manifests.install())
}
