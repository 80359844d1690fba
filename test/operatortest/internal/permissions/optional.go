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
	"github.com/wherry-dev/wherry/internal/testcontract"
	"github.com/wherry-dev/wherry/test/operatortest/internal/audit"
	"github.com/wherry-dev/wherry/test/operatortest/internal/missing"
)

// isOptionalList reports whether attrs describe a list request that its sender can do without.
// Package keep reads an owner in that way before it prunes data.
func isOptionalList(attrs *authorizationv1.ResourceAttributes) bool {
	isMark := func(r metav1.LabelSelectorRequirement) bool { return r.Key == reads.OptionalLabel }
	return attrs.LabelSelector != nil && slices.ContainsFunc(attrs.LabelSelector.Requirements, isMark)
}

// Package keep tries two get requests that it can do without, so they are no missing permissions.
// The audit event of the related apply identifies each. It can arrive before or after the get.

// noteConflict excuses the get of a child that follows a conflict.
func (a *authorizer) noteConflict(e audit.Event) {
	if ref := e.ObjectRef; appliedChild(e) != nil {
		a.excuse(missing.Permission{Verb: "get", Group: ref.APIGroup, Resource: ref.Resource, Namespace: ref.Namespace, Name: ref.Name})
	}
}

// noteStatefulSet excuses the get of an owner before the creation of a StatefulSet that owns PVCs.
func (a *authorizer) noteStatefulSet(e audit.Event, mapper meta.RESTMapper) {
	if e.ObjectRef.Resource != "statefulsets" || !bytes.Contains(e.RequestObject, []byte(`"whenDeleted":"Delete"`)) {
		return
	}
	child := appliedChild(e)
	if child == nil || child.UID != "" { // only an update has a UID
		return
	}
	if child.Annotations[testcontract.AppliedAnnotation] == "" {
		return // keep sends the get only for the rule Replace, which adds this annotation
	}
	owner := metav1.GetControllerOf(child)
	if owner == nil {
		return
	}

	kind := schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind)
	mapping, err := mapper.RESTMapping(kind.GroupKind(), kind.Version)
	if err != nil {
		return // in doubt, the get is reported
	}

	get := missing.Permission{Verb: "get", Group: kind.Group, Resource: mapping.Resource.Resource, Name: owner.Name}
	if mapping.Scope.Name() == meta.RESTScopeNameNamespace {
		get.Namespace = e.ObjectRef.Namespace
	}
	a.excuse(get)
}

// noteDryRun excuses the dry run of a creation with which keep explains a rejected update. Unlike an
// apply, it has no name in its URL, so a rule with resourceNames does not allow it.
func (a *authorizer) noteDryRun(e audit.Event) {
	var child metav1.PartialObjectMetadata
	if e.Verb != "create" || !e.IsDryRun() || json.Unmarshal(e.RequestObject, &child) != nil {
		return
	}
	if child.Labels[testcontract.ChildrenLabel] == "" {
		return
	}
	if child.Annotations[testcontract.AppliedAnnotation] != "" {
		return // the rule Replace, which adds this annotation, cannot do without the dry run
	}

	ref := e.ObjectRef
	a.excuse(missing.Permission{Verb: "create", Group: ref.APIGroup, Resource: ref.Resource, Namespace: ref.Namespace})
}

// isExcused reports whether all requests for p were optional. a.mu must be held.
func (a *authorizer) isExcused(p missing.Permission) bool { return a.needed[p] <= 0 }

// excuse lets one request for p go unreported.
func (a *authorizer) excuse(p missing.Permission) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.needed[a.asInMarkers(p)]--
}

// appliedChild returns the body of the request if that is an apply of package keep, or else nil.
func appliedChild(e audit.Event) *metav1.PartialObjectMetadata {
	var body metav1.PartialObjectMetadata
	isApply := strings.Contains(e.RequestURI, "force=true") && json.Unmarshal(e.RequestObject, &body) == nil
	if !isApply || body.Labels[testcontract.ChildrenLabel] == "" {
		return nil
	}
	return &body
}
