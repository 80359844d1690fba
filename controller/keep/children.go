// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/log"
)

// setLabel finds the children of one owner and FieldOwner. It proves nothing, because others copy labels.
const setLabel = "wherry.dev/children"

// Children describes a set of objects that an owner controls. It has no state, so one value serves all owners.
type Children struct {
	// FieldOwner is the field manager of the children, and the name of the set. It is required. Do not change it later: the
	// fields and children of the old name would stay.
	FieldOwner string

	// Kinds has an empty list for each kind that the set can contain or has ever contained. Only these kinds are pruned.
	Kinds []client.ObjectList
}

// Apply makes desired the children of owner. It applies them in order, with a controller reference and the label
// wherry.dev/children, and fills them with the server's answer. Then it deletes the other children of the set. The first
// error ends the call.
//
// The children are typed or unstructured objects that were newly built, not read. Their status is left out, and so are
// nulls and zero values with omitempty. The first apply to an existing child removes the fields that FieldOwner has
// written with Create, Update or Patch and that are not desired, except finalizers and owner references.
//
// Apply neither adopts nor deletes an object that owner does not control: it returns a Stalled error with the reason
// NameTaken. If the server finds a child invalid, for example because a field is immutable, the reason is Refused. An
// owner that is being deleted gets no new children: the error is Waiting, with the reason Deleting. If a desired child is being
// deleted, Apply does all its work and then returns Waiting, with the reason ChildDeleting.
func (ch Children) Apply(ctx context.Context, c client.Client, owner client.Object, desired ...client.Object) error {
	s, err := ch.setOf(c, owner)
	if err != nil {
		return fmt.Errorf("apply children: %w", err)
	}
	children := make([]*child, len(desired))
	wanted := make(map[identity]bool, len(desired))
	for i, obj := range desired {
		if children[i], err = s.newChild(obj); err != nil {
			return err
		}
		if wanted[children[i].identity] {
			return fmt.Errorf("%s is desired twice: give each child its own name", children[i].identity)
		}
		wanted[children[i].identity] = true
	}
	for _, child := range children {
		if err := s.apply(ctx, child); err != nil {
			return fmt.Errorf("%s: %w", child.identity, err)
		}
	}
	for i, kind := range s.kinds {
		if err := s.prune(ctx, kind, ch.Kinds[i], wanted); err != nil {
			return err
		}
	}
	if i := slices.IndexFunc(children, (*child).isBeingDeleted); i >= 0 {
		return Waiting("ChildDeleting", "%s is being deleted, and is created again when it is gone", children[i].identity)
	}
	return nil
}

// identity names a child in any version of its kind.
type identity struct {
	kind schema.GroupKind
	key  client.ObjectKey
}

func (id identity) String() string {
	if id.key.Namespace == "" {
		return id.kind.Kind + " " + id.key.Name
	}
	return id.kind.Kind + " " + id.key.String()
}

// set is the children of one owner, during one call of Apply.
type set struct {
	client     client.Client
	owner      client.Object
	ownerKind  schema.GroupVersionKind
	fieldOwner string
	label      string             // the value of setLabel
	kinds      []schema.GroupKind // in the order of Children.Kinds
}

func (ch Children) setOf(c client.Client, owner client.Object) (*set, error) {
	if ch.FieldOwner == "" {
		return nil, errors.New("Children.FieldOwner is empty: set it to the name of your controller")
	}
	if apiutil.IsNil(owner) {
		return nil, errors.New("the owner is nil")
	}
	ownerKind, err := c.GroupVersionKindFor(owner)
	if err != nil {
		return nil, fmt.Errorf("the owner: %w", err)
	}
	sum := sha256.Sum256([]byte(string(owner.GetUID()) + "/" + ch.FieldOwner))
	s := &set{client: c, owner: owner, ownerKind: ownerKind, fieldOwner: ch.FieldOwner, label: fmt.Sprintf("%x", sum[:16])}
	for i, list := range ch.Kinds {
		if apiutil.IsNil(list) {
			return nil, fmt.Errorf("Children.Kinds[%d] is nil: use an empty list, such as &corev1.ServiceList{}", i)
		}
		kind, err := c.GroupVersionKindFor(list)
		if err != nil {
			return nil, fmt.Errorf("Children.Kinds[%d]: %w", i, err)
		}
		s.kinds = append(s.kinds, apiutil.ItemKind(kind).GroupKind())
	}
	return s, nil
}

func (s *set) hasKind(kind schema.GroupKind) bool { return slices.Contains(s.kinds, kind) }

// controls reports whether the owner is the controller of obj.
func (s *set) controls(obj client.Object) bool {
	ref := metav1.GetControllerOfNoCopy(obj)
	if ref == nil || ref.UID != s.owner.GetUID() {
		return false
	}
	return ref.UID != "" || s.namesOwner(ref) // objects in a fake client have no UID by default
}

// namesOwner reports whether a reference has the group, kind and name of the owner, whatever its UID.
func (s *set) namesOwner(ref *metav1.OwnerReference) bool {
	return ref.Name == s.owner.GetName() && schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind).GroupKind() == s.ownerKind.GroupKind()
}

// prune deletes the children of a kind that are not wanted.
func (s *set) prune(ctx context.Context, kind schema.GroupKind, empty client.ObjectList, wanted map[identity]bool) error {
	list := empty.DeepCopyObject().(client.ObjectList)
	err := s.client.List(ctx, list, client.InNamespace(s.owner.GetNamespace()), client.MatchingLabels{setLabel: s.label})
	if meta.IsNoMatchError(err) {
		return nil // a kind that is not installed has no objects
	}
	if err != nil {
		return fmt.Errorf("list the children of kind %s to prune them: %w", kind.Kind, err)
	}
	return meta.EachListItem(list, func(item runtime.Object) error {
		obj := item.(client.Object)
		id := identity{kind, client.ObjectKeyFromObject(obj)}
		if wanted[id] || !s.controls(obj) || obj.GetDeletionTimestamp() != nil {
			return nil
		}
		// The version protects a child that was released since it was read. Without the policy, a Job leaves its pods behind.
		asRead := client.Preconditions{UID: new(obj.GetUID()), ResourceVersion: new(obj.GetResourceVersion())}
		err := s.client.Delete(ctx, obj, asRead, client.PropagationPolicy(metav1.DeletePropagationBackground))
		if err == nil {
			log.FromContext(ctx).Info("Deleted a child that is no longer desired", "child", id.String())
		}
		if client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("prune %s: %w", id, err)
		}
		return nil
	})
}
