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
)

// These are stored data, and so are the values that Hash makes for them.
const (
	SetLabel      = "wherry.dev/children" // finds the children of one owner and FieldOwner; proves nothing, because others copy labels
	OwnerLabel    = "wherry.dev/owner"    // says whose child an object is when it has no controller reference
	RetainedSet   = "retained"            // the SetLabel of retained children; no set has it, so none prunes them
	RepairManager = "wherry-repair"       // writes repairs; is taken over at once, so an entry of it shows one that was cut short
)

// Hash returns a valid value for a label.
func Hash(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:16])
}

// Phase says how far the deletion of an owner is.
type Phase int

const (
	Active      Phase = iota // it is not being deleted
	Terminating              // finalizers hold it
	CleaningUp               // the call comes from the clean-up of its own finalizer
	Foreground               // the garbage collector is deleting its children
	Orphaning                // the garbage collector is releasing its children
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

// NewOwner returns obj as the owner of the set with the name fieldOwner.
func NewOwner(obj metav1.Object, gvk schema.GroupVersionKind, fieldOwner string, cleaningUp bool) *Owner {
	id := ID{Kind: gvk.GroupKind(), Key: types.NamespacedName{Namespace: obj.GetNamespace(), Name: obj.GetName()}}
	o := &Owner{ID: id, Object: obj, GVK: gvk, Phase: Terminating, Set: Hash([]byte(string(obj.GetUID()) + "/" + fieldOwner))}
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

// Is reports whether a reference is to the owner. Objects in a fake client have no UID by default.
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

// Child is a name under which an owner has or wants a child.
type Child struct {
	ID
	Owner     *Owner
	Label     string // the value of OwnerLabel
	Elsewhere bool   // Kubernetes forbids a reference to the owner there
}

// Child returns the child with a name. Its label has no UID, and namespaces only if they differ, so it is still right after a restore.
// It has the child's kind and name, so a copy on another object proves nothing.
func (o *Owner) Child(id ID) Child {
	from, to := o.Key.Namespace, id.Key.Namespace
	elsewhere := from != "" && from != to
	if from == to {
		from, to = "", ""
	}
	label := Hash(fmt.Appendf(nil, "%s/%s/%s/%s/%s/%s", o.Kind, from, o.Key.Name, id.Kind, to, id.Key.Name))
	return Child{ID: id, Owner: o, Label: label, Elsewhere: elsewhere}
}

// Class says whose a stored object is.
type Class int

const (
	Missing      Class = iota // no object has the name
	Owned                     // the owner controls it or, elsewhere, it has the labels of this set
	Retained                  // Retain has kept it, for this owner or an earlier one with its name
	Orphaned                  // it was this child of an earlier owner, or has only a plain reference to this one
	Released                  // somebody has removed its controller reference to this very owner
	Unowned                   // it has no controller and no owner label
	InvalidRef                // it was made as this child, with a controller reference that Kubernetes forbids there
	Garbage                   // an earlier owner with this name controls it, so the garbage collector will delete it
	Foreign                   // it has another controller
	ForeignLabel              // it has no controller, but the label of another owner
)

// Stored is all that the decisions need to know of an object. The zero value is a free name.
type Stored struct {
	Class            Class
	Terminating      bool // it is being deleted
	Referenced       bool // it has a reference to the owner, so it may be deleted with it
	Marked           bool // it is Owned or Retained, and has exactly the labels and the reference for that
	Copy             bool // it is Owned, but its OwnerLabel was made for another object
	FirstApply       bool // it was never applied as part of this set, so it may have fields from Create or Update
	UnfinishedRepair bool // RepairManager has fields in it
}

// Classify says whose obj is, which has the name of the child. obj is nil if there is none.
func (c Child) Classify(obj metav1.Object) Stored {
	if obj == nil {
		return Stored{}
	}

	labels, refs := obj.GetLabels(), obj.GetOwnerReferences()
	set, label := labels[SetLabel], labels[OwnerLabel]
	inSet, labeled := set == c.Owner.Set, label == c.Label
	controller := metav1.GetControllerOfNoCopy(obj)
	controlled := controller != nil && c.Owner.Is(*controller)
	s := Stored{
		Terminating:      obj.GetDeletionTimestamp() != nil,
		Referenced:       slices.ContainsFunc(refs, c.Owner.Is),
		FirstApply:       set == "" || (controlled && !inSet && set != RetainedSet),
		UnfinishedRepair: slices.ContainsFunc(obj.GetManagedFields(), isRepair),
	}

	wasChild := !inSet && (labeled || (label == "" && s.Referenced && len(refs) == 1))
	switch {
	case controlled && !c.Elsewhere:
		s.Class, s.Marked = Owned, inSet && labeled
		// A child of 0.4.0 has no OwnerLabel, unless the program has passed on that of the owner.
		s.Copy = !labeled && label != "" && label != c.Owner.Object.GetLabels()[OwnerLabel]
	case controlled && wasChild:
		s.Class = InvalidRef
	case controller != nil && c.Owner.isNamedBy(*controller) && !c.Elsewhere:
		s.Class = Garbage
	case controller != nil:
		s.Class = Foreign
	case label != "" && !labeled:
		s.Class = ForeignLabel
	case labeled && inSet && c.Elsewhere:
		s.Class, s.Marked = Owned, !s.Referenced
	case labeled && inSet:
		s.Class = Released
	case labeled && set == RetainedSet:
		s.Class, s.Marked = Retained, !s.Referenced
	case wasChild:
		s.Class = Orphaned
	default:
		s.Class = Unowned
	}
	return s
}

func isRepair(entry metav1.ManagedFieldsEntry) bool { return entry.Manager == RepairManager }
