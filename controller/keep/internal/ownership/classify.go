// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package ownership

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/controller/internal/applied"
	"github.com/wherry-dev/wherry/internal/testcontract"
)

// These names are stored in clusters, as are the hashes in the labels, so neither may change.
const (
	// SetLabel is used to list a set: the children of one owner and FieldOwner. It does not prove
	// ownership, because other controllers copy labels.
	SetLabel = testcontract.ChildrenLabel

	// OwnerLabel identifies the owner of a child that has no controller reference.
	OwnerLabel = "wherry.dev/owner"

	// RetainedSet is the value of SetLabel on retained children. No set has this value, so no set
	// prunes them.
	RetainedSet = "retained"

	// RepairManager is the field manager that resets fields which make an apply invalid. The set
	// takes its fields over right afterwards, so an entry in managedFields means that a repair was
	// interrupted.
	RepairManager = "wherry-repair"
)

// Hash returns a hash of data that is a valid label value.
func Hash(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:16])
}

// Phase says how far the deletion of an owner has progressed.
type Phase int

const (
	Active      Phase = iota // the owner is not being deleted
	Terminating              // its deletion is waiting for finalizers
	CleaningUp               // like Terminating, but the caller is its finalizer's clean-up
	Foreground               // the garbage collector is deleting its children
	Orphaning                // the garbage collector is orphaning its children
)

// ID names an object in any version of its kind.
type ID = applied.Child

// Owner is the owner of one set of children.
type Owner struct {
	ID
	Object metav1.Object
	GVK    schema.GroupVersionKind
	Phase  Phase
	Set    string // the value of SetLabel
}

// NewOwner returns obj as the owner of the set named fieldOwner. cleaningUp says whether the caller
// is the clean-up function of obj's finalizer.
func NewOwner(obj metav1.Object, gvk schema.GroupVersionKind, fieldOwner string, cleaningUp bool) *Owner {
	id := ID{Kind: gvk.GroupKind(), Key: types.NamespacedName{Namespace: obj.GetNamespace(), Name: obj.GetName()}}
	o := &Owner{
		ID:     id,
		Object: obj,
		GVK:    gvk,
		Phase:  Terminating,
		Set:    Hash([]byte(string(obj.GetUID()) + "/" + fieldOwner)),
	}

	switch {
	case obj.GetDeletionTimestamp() == nil:
		o.Phase = Active
	case slices.Contains(obj.GetFinalizers(), metav1.FinalizerOrphanDependents):
		o.Phase = Orphaning
	case slices.Contains(obj.GetFinalizers(), metav1.FinalizerDeleteDependents):
		o.Phase = Foreground
	case cleaningUp:
		o.Phase = CleaningUp
	}
	return o
}

// Is reports whether ref refers to the owner. If both UIDs are empty, which is the default with a
// fake client, the kind and name decide.
func (o *Owner) Is(ref metav1.OwnerReference) bool {
	return ref.UID == o.Object.GetUID() && (ref.UID != "" || o.isNamedBy(ref))
}

// Others returns the references of obj to other owners, or nil.
func (o *Owner) Others(obj metav1.Object) (others []metav1.OwnerReference) {
	for _, ref := range obj.GetOwnerReferences() {
		if !o.Is(ref) {
			others = append(others, ref)
		}
	}
	return others
}

func (o *Owner) isNamedBy(ref metav1.OwnerReference) bool {
	return ref.Name == o.Key.Name && schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind).GroupKind() == o.Kind
}

// A Child identifies an existing or desired child of an owner.
type Child struct {
	ID
	Owner *Owner
	Label string // the value of OwnerLabel

	// Elsewhere is set if the owner is namespaced, and the child is cluster-scoped or in another
	// namespace. Kubernetes does not allow an owner reference in that case.
	Elsewhere bool
}

// Child returns the owner's child with the given ID, and computes its OwnerLabel.
//
// The label stays valid after a restore from a backup, because the hash covers no UID, and covers
// the two namespaces only if they differ. It does cover the child's kind and name, so the label
// proves nothing when it is copied to another object.
func (o *Owner) Child(id ID) Child {
	ownerNamespace, childNamespace := o.Key.Namespace, id.Key.Namespace
	elsewhere := ownerNamespace != "" && ownerNamespace != childNamespace
	if ownerNamespace == childNamespace {
		ownerNamespace, childNamespace = "", ""
	}

	label := Hash(fmt.Appendf(nil, "%s/%s/%s/%s/%s/%s", o.Kind, ownerNamespace, o.Key.Name, id.Kind, childNamespace, id.Key.Name))
	return Child{ID: id, Owner: o, Label: label, Elsewhere: elsewhere}
}

// Class describes how a stored object relates to the owner.
type Class int

const (
	// Missing means that no object has the child's name.
	Missing Class = iota
	// An Owned object is controlled by the owner or, if it is Elsewhere, has the set's labels.
	Owned
	// A Retained object was kept by the rule Retain, for this owner or an earlier one of its name.
	Retained
	// An Orphaned object has no controller. Either it has this child's OwnerLabel from an earlier
	// owner or another set, or its only owner reference is to this owner.
	Orphaned
	// A Released object has the set's labels, but somebody has removed its controller reference.
	Released
	// An Unowned object has neither a controller nor an OwnerLabel.
	Unowned
	// An InvalidRef object was created as this child, but with a controller reference that is not
	// allowed because the child is Elsewhere.
	InvalidRef
	// A Garbage object is controlled by an earlier owner of the same name, so the garbage collector
	// will delete it.
	Garbage
	// A Foreign object has another controller.
	Foreign
	// A ForeignLabel object has no controller, but the OwnerLabel of another owner or child.
	ForeignLabel
)

// Stored holds the facts about a stored object that the decisions depend on. The zero value means
// that there is no object.
type Stored struct {
	Class            Class
	Terminating      bool // the object is being deleted
	Referenced       bool // it refers to the owner, so it may be deleted with the owner
	Marked           bool // it is Owned or Retained, with the right labels and owner reference
	Copy             bool // it is Owned, but its OwnerLabel was computed for another object
	FirstApply       bool // this set never applied it, so it may have fields from Create or Update
	UnfinishedRepair bool // RepairManager still manages some of its fields
}

// Classify determines who owns obj, the stored object with the child's name. obj is nil if there is
// no such object.
func (c Child) Classify(obj metav1.Object) Stored {
	if obj == nil {
		return Stored{}
	}

	labels, refs := obj.GetLabels(), obj.GetOwnerReferences()
	setLabel, ownerLabel := labels[SetLabel], labels[OwnerLabel]
	inSet, labelMatches := setLabel == c.Owner.Set, ownerLabel == c.Label
	controller := metav1.GetControllerOfNoCopy(obj)
	controlled := controller != nil && c.Owner.Is(*controller)

	s := Stored{
		Terminating:      obj.GetDeletionTimestamp() != nil,
		Referenced:       slices.ContainsFunc(refs, c.Owner.Is),
		FirstApply:       setLabel == "" || (controlled && !inSet && setLabel != RetainedSet),
		UnfinishedRepair: slices.ContainsFunc(obj.GetManagedFields(), isRepair),
	}

	// An object outside the set counts as a former child if it has the right OwnerLabel, or if it
	// has none and the owner is its only owner.
	wasChild := !inSet && (labelMatches || (ownerLabel == "" && s.Referenced && len(refs) == 1))
	switch {
	case controlled && !c.Elsewhere:
		s.Class, s.Marked = Owned, inSet && labelMatches
		// A child written by Wherry 0.4.0 must not look like a copy. It has no OwnerLabel, or has
		// the owner's own if the program passes the owner's labels on.
		s.Copy = !labelMatches && ownerLabel != "" && ownerLabel != c.Owner.Object.GetLabels()[OwnerLabel]
	case controlled && wasChild:
		s.Class = InvalidRef
	case controller != nil && c.Owner.isNamedBy(*controller) && !c.Elsewhere:
		s.Class = Garbage
	case controller != nil:
		s.Class = Foreign
	case ownerLabel != "" && !labelMatches:
		s.Class = ForeignLabel
	case labelMatches && inSet && c.Elsewhere:
		s.Class, s.Marked = Owned, !s.Referenced
	case labelMatches && inSet:
		s.Class = Released
	case labelMatches && setLabel == RetainedSet:
		s.Class, s.Marked = Retained, !s.Referenced
	case wasChild:
		s.Class = Orphaned
	default:
		s.Class = Unowned
	}
	return s
}

func isRepair(entry metav1.ManagedFieldsEntry) bool { return entry.Manager == RepairManager }
