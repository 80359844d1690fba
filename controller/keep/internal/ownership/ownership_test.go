// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package ownership

import (
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/controller/keep/internal/names"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A child is marked by a controller reference and two labels: SetLabel, a hash of the owner's UID
// and the set's name, and OwnerLabel, a hash of the names of owner and child. A child in another
// namespace can have only the labels. Classify reads these marks to tell whose an object is.

const ownerNamespace, otherNamespace, ownerUID = "here", "elsewhere", "ours"

// owner is the Site "blog", with its set of children named "pages".
var owner = NewOwner(
	&metav1.ObjectMeta{Namespace: ownerNamespace, Name: "blog", UID: ownerUID},
	schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Site"},
	"pages",
	false, // the caller is not the clean-up of a finalizer
)

func childIn(namespace string) Child {
	key := types.NamespacedName{Namespace: namespace, Name: "home"}
	return owner.Child(ID{Kind: schema.GroupKind{Kind: "ConfigMap"}, Key: key})
}

// The labels are stored in users' clusters. If a hash changed, existing children would be disowned.
func TestStoredLabels(t *testing.T) {
	expect.Equal(t, "SetLabel", owner.Set, "870b8226067792b556a6a460696f526a")
	expect.Equal(t, "OwnerLabel", childIn(ownerNamespace).Label, "3e52c6c7d0064bf4a243fb3c174bb9ac")
	expect.Equal(t, "OwnerLabel elsewhere", childIn(otherNamespace).Label, "48ebefedbe0dace120817ea1cd26a6a4")
}

// marks are the owner references and labels of a stored object.
type marks struct {
	refs                 []metav1.OwnerReference
	setLabel, ownerLabel string
}

// correct, as a label in marks, stands for the value that the owner would write.
const correct = "<correct>"

// classifyIn classifies an object with these marks as the owner's child in the given namespace.
func (m marks) classifyIn(namespace string) Stored {
	child := childIn(namespace)
	labels := map[string]string{names.SetLabel: m.setLabel, names.OwnerLabel: m.ownerLabel}
	if m.setLabel == correct {
		labels[names.SetLabel] = owner.Set
	}
	if m.ownerLabel == correct {
		labels[names.OwnerLabel] = child.Label
	}
	return child.Classify(&metav1.ObjectMeta{Labels: labels, OwnerReferences: m.refs})
}

func plainRef(site string, uid types.UID) []metav1.OwnerReference {
	return []metav1.OwnerReference{
		{APIVersion: "example.com/v1", Kind: "Site", Name: site, UID: uid, Controller: new(false)},
	}
}

func controllerRef(site string, uid types.UID) []metav1.OwnerReference {
	refs := plainRef(site, uid)
	refs[0].Controller = new(true)
	return refs
}

// An object's class follows from its marks, and from whether it is in the owner's namespace. The
// constants of Class explain each result.
func TestClassify(t *testing.T) {
	ourController := controllerRef("blog", ownerUID)
	ourRef, otherRef := plainRef("blog", ownerUID), plainRef("shop", "other")
	tests := map[string]struct {
		marks               marks
		want, wantElsewhere Class // in the owner's namespace, and in another one
	}{
		"all marks": {
			marks: marks{refs: ourController, setLabel: correct, ownerLabel: correct},
			want:  Owned, wantElsewhere: Foreign,
		},
		"no marks":              {marks: marks{}, want: Unowned, wantElsewhere: Unowned},
		"only the controller":   {marks: marks{refs: ourController}, want: Owned, wantElsewhere: InvalidRef},
		"our plain reference":   {marks: marks{refs: ourRef}, want: Orphaned, wantElsewhere: Orphaned},
		"other plain reference": {marks: marks{refs: otherRef}, want: Unowned, wantElsewhere: Unowned},
		"copied set label":      {marks: marks{setLabel: correct}, want: Unowned, wantElsewhere: Unowned},
		"copied retained label": {marks: marks{setLabel: names.RetainedSet}, want: Unowned, wantElsewhere: Unowned},
		"shared with another owner": {
			marks: marks{refs: slices.Concat(ourRef, otherRef)},
			want:  Unowned, wantElsewhere: Unowned,
		},
		"only the labels": {
			marks: marks{setLabel: correct, ownerLabel: correct},
			want:  Released, wantElsewhere: Owned,
		},
		"retained": {
			marks: marks{setLabel: names.RetainedSet, ownerLabel: correct},
			want:  Retained, wantElsewhere: Retained,
		},
		"retained by another owner": {
			marks: marks{setLabel: names.RetainedSet, ownerLabel: "other"},
			want:  ForeignLabel, wantElsewhere: ForeignLabel,
		},
		"restored from a backup": {
			marks: marks{setLabel: "earlier", ownerLabel: correct},
			want:  Orphaned, wantElsewhere: Orphaned,
		},
		"labels copied from a sibling": {
			marks: marks{setLabel: correct, ownerLabel: "sibling"},
			want:  ForeignLabel, wantElsewhere: ForeignLabel,
		},
		"controlled by us, with copied labels": {
			marks: marks{refs: ourController, setLabel: "other", ownerLabel: "other"},
			want:  Owned, wantElsewhere: Foreign,
		},
		"controlled by a Site of another API group": {
			marks: marks{refs: []metav1.OwnerReference{{Kind: "Site", Name: "blog", Controller: new(true)}}},
			want:  Foreign, wantElsewhere: Foreign,
		},
		"controlled by an earlier owner of our name": {
			marks: marks{refs: controllerRef("blog", "earlier"), setLabel: "earlier", ownerLabel: correct},
			want:  Garbage, wantElsewhere: Foreign,
		},
		"controlled by another owner, with our labels": {
			marks: marks{refs: controllerRef("shop", "other"), setLabel: correct, ownerLabel: correct},
			want:  Foreign, wantElsewhere: Foreign,
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			expect.Equal(t, "class", tc.marks.classifyIn(ownerNamespace).Class, tc.want)
			expect.Equal(t, "class elsewhere", tc.marks.classifyIn(otherNamespace).Class, tc.wantElsewhere)
		})
	}
}

// The labels show whether a child has all its marks, and whether this set has ever applied it.
func TestLabelsOfAControlledChildSayWhatIsDue(t *testing.T) {
	tests := map[string]struct {
		marks                      marks
		wantMarked, wantFirstApply bool
	}{
		"both labels":    {marks: marks{setLabel: correct, ownerLabel: correct}, wantMarked: true},
		"no owner label": {marks: marks{setLabel: correct}},
		"retained":       {marks: marks{setLabel: names.RetainedSet, ownerLabel: correct}},
		"another set":    {marks: marks{setLabel: "other", ownerLabel: correct}, wantFirstApply: true},
		"no labels":      {marks: marks{}, wantFirstApply: true},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			tc.marks.refs = []metav1.OwnerReference{{UID: ownerUID, Controller: new(true)}}

			got := tc.marks.classifyIn(ownerNamespace)

			want := Stored{Class: Owned, Referenced: true, Marked: tc.wantMarked, FirstApply: tc.wantFirstApply}
			expect.Equal(t, "Classify", got, want)
		})
	}

	t.Run("without a controller, another set means that an earlier owner applied it", func(t *testing.T) {
		got := marks{setLabel: "earlier", ownerLabel: correct}.classifyIn(ownerNamespace)

		expect.Equal(t, "FirstApply", got.FirstApply, false)
	})
}
