// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package permissions

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/internal/reads"
	"github.com/wherry-dev/wherry/test/operatortest/internal/audit"
	"github.com/wherry-dev/wherry/test/operatortest/internal/missing"
	"github.com/wherry-dev/wherry/test/operatortest/internal/written"
)

// isOptionalList reports whether attrs describe a list request that is allowed to fail, which its
// sender signals with a special label in the selector. Package keep sends one to read an owner
// before it prunes data.
func isOptionalList(attrs *authorizationv1.ResourceAttributes) bool {
	isMark := func(r metav1.LabelSelectorRequirement) bool { return r.Key == reads.OptionalLabel }
	return attrs.LabelSelector != nil && slices.ContainsFunc(attrs.LabelSelector.Requirements, isMark)
}

// optionalRequests returns the permissions for the extra requests that package keep sends before or
// after the write in e. keep works even if those requests are forbidden, so they should not be
// reported as missing permissions.
//
// To the authorizer, they look just like the reconciler's own requests. They can only be inferred
// from the audit event of the write, which may arrive before or after them.
func optionalRequests(e audit.Event, mapper meta.RESTMapper) []missing.Permission {
	var optional []missing.Permission
	ref := e.ObjectRef

	// After a conflict, keep tries to get the child.
	if e.IsConflict() && appliedChild(e) != nil {
		getChild := missing.Permission{Verb: "get", Group: ref.APIGroup, Resource: ref.Resource, Namespace: ref.Namespace, Name: ref.Name}
		optional = append(optional, getChild)
	}

	if getOwner, found := getBeforeStatefulSet(e, mapper); found {
		optional = append(optional, getOwner)
	}

	// Unlike an apply, a dry-run create has no name in its URL, so a rule with resourceNames does not
	// allow it.
	if isOptionalDryRun(e) {
		optional = append(optional, missing.Permission{Verb: "create", Group: ref.APIGroup, Resource: ref.Resource, Namespace: ref.Namespace})
	}
	return optional
}

// getBeforeStatefulSet returns the permission to get the owner, if keep tried to read the owner
// before the write in e. keep does that to check that the owner still exists before it creates a
// StatefulSet that uses the Replace rule and whose PVCs are deleted with it.
func getBeforeStatefulSet(e audit.Event, mapper meta.RESTMapper) (get missing.Permission, found bool) {
	ownsPVCs := e.ObjectRef.Resource == "statefulsets" && bytes.Contains(e.RequestObject, []byte(`"whenDeleted":"Delete"`))
	if !ownsPVCs {
		return missing.Permission{}, false
	}

	child := appliedChild(e)
	isCreation := child != nil && child.UID == "" // only an update has a UID
	if !isCreation || !hasReplaceRule(child) {
		return missing.Permission{}, false
	}
	owner := metav1.GetControllerOf(child)
	if owner == nil {
		return missing.Permission{}, false
	}

	kind := schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind)
	mapping, err := mapper.RESTMapping(kind.GroupKind(), kind.Version)
	if err != nil {
		return missing.Permission{}, false // in doubt, the get is reported
	}

	get = missing.Permission{Verb: "get", Group: kind.Group, Resource: mapping.Resource.Resource, Name: owner.Name}
	if mapping.Scope.Name() == meta.RESTScopeNameNamespace {
		get.Namespace = e.ObjectRef.Namespace
	}
	return get, true
}

// isOptionalDryRun reports whether e is a dry-run create that keep sends merely to explain a
// rejected update. The Replace rule sends a similar dry run, but cannot do without it.
func isOptionalDryRun(e audit.Event) bool {
	if e.Verb != "create" || !e.IsDryRun() {
		return false
	}

	var child metav1.PartialObjectMetadata
	if err := json.Unmarshal(e.RequestObject, &child); err != nil {
		return false
	}
	return child.Labels[written.ChildrenLabel] != "" && !hasReplaceRule(&child)
}

// hasReplaceRule reports whether keep writes child with the Replace rule, which adds an annotation.
func hasReplaceRule(child *metav1.PartialObjectMetadata) bool {
	return child.Annotations[written.AppliedAnnotation] != ""
}

// appliedChild returns the request body if the request is an apply by package keep, or else nil.
func appliedChild(e audit.Event) *metav1.PartialObjectMetadata {
	var body metav1.PartialObjectMetadata
	isApply := strings.Contains(e.RequestURI, "force=true") && json.Unmarshal(e.RequestObject, &body) == nil
	if !isApply || body.Labels[written.ChildrenLabel] == "" {
		return nil
	}
	return &body
}
