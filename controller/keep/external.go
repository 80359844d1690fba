// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/wherry-dev/wherry/client"
)

// External creates and deletes a thing outside the cluster that belongs to an object, such as a database at a provider. T is what
// the provider says about the thing. Call its methods in the work of Status, in a controller with builder.IgnoreOwnStatus: without
// that, a creation that the provider refuses is repeated without a pause.
//
// A creation can time out and still succeed after the next lookup has found nothing. So External notes each creation in a condition
// before it is sent, and believes an empty lookup only when CreateWait has passed.
type External[T any] struct {
	// Condition is the type of that condition, such as DatabaseCreated. Each thing of an object needs its own. The condition is
	// Unknown when a creation has been sent, and True once a lookup has shown the thing.
	Condition string

	// Find looks the thing up, and returns nil if the provider has none. It must not need the status, which a crash or a restore
	// can lose: use a name or a tag that follows from the object.
	Find func() (*T, error)

	// CreateWait is the longest time from sending a creation until every lookup shows the thing. A slower provider can get a
	// second creation. It must be positive.
	CreateWait time.Duration

	// DidNothing reports whether the provider has certainly created nothing, as after status 400 or 429. Only such a creation is
	// sent again before CreateWait has passed. It may be nil.
	DidNothing func(error) bool

	// NeedsPerson reports whether no retry cures an error of Find, as with wrong credentials. Such an error does not hold up the
	// deletion of an object whose thing was never sent for or seen. It may be nil.
	NeedsPerson func(error) bool

	// Recreate lets Ensure replace a thing that has vanished. Set it only for a thing without data, such as a DNS record.
	Recreate bool
}

// Ensure returns the thing. If the provider has none and none is on its way, it calls create first. The result is nil only
// with an error.
//
// While the thing is on its way, the error is Waiting with the reason Creating, and Status has the object reconciled again within 10
// seconds. If the thing was seen and is gone, the error is Stalled with the reason Lost, unless Recreate is set.
//
// Before create, Ensure writes the status as SaveStatus does. So an outdated object creates nothing.
func (e External[T]) Ensure(ctx context.Context, c client.Client, obj client.Object, create func() error) (*T, error) {
	note, err := e.noteIn(obj, create != nil)
	if err != nil {
		return nil, err
	}
	found, err := e.find(note)
	if found != nil || err != nil {
		return found, err
	}
	switch before := note.get(); {
	case isSeen(before) && !e.Recreate:
		return nil, Stalled("Lost", "the provider no longer has what it created; restore it there, or create this object anew")
	case e.isRecent(before):
		return nil, errCreating
	case obj.GetDeletionTimestamp() != nil:
		return nil, errors.New("keep.External creates nothing for an object that is being deleted: call keep.Finalizer first")
	}
	err = e.send(ctx, c, note, create)
	if err != nil {
		return nil, err
	}
	found, err = e.find(note)
	if found == nil && err == nil {
		return nil, errCreating
	}
	return found, err
}

// Delete calls remove while the provider has the thing, and returns nil when the thing is gone. Until then the error is Waiting,
// also while a creation is on its way. Use it as the clean-up of a finalizer. remove may be called again for a thing that the
// provider is deleting.
func (e External[T]) Delete(obj client.Object, remove func(found *T) error) error {
	note, err := e.noteIn(obj, remove != nil)
	if err != nil {
		return err
	}
	found, err := e.find(note)
	now := note.get()
	neverWorked := err != nil && now == nil && e.NeedsPerson != nil && e.NeedsPerson(err)
	switch {
	case neverWorked:
		return nil
	case err != nil:
		return err
	case found == nil && !isSeen(now) && e.isRecent(now):
		return errCreating
	case found == nil:
		return nil
	}
	err = remove(found)
	if err != nil {
		return err
	}
	found, err = e.Find()
	if found != nil && err == nil {
		return Waiting("Deleting", "the provider has not finished the deletion")
	}
	return err
}

// errCreating is a wait that no event ends, so Status polls.
var errCreating = Waiting("Creating", "the provider does not show the result of the creation yet")

const creationPoll = 10 * time.Second

// find looks the thing up, and notes that it exists.
func (e External[T]) find(note creationNote) (*T, error) {
	found, err := e.Find()
	if err != nil {
		return nil, err
	}
	if found != nil && !isSeen(note.get()) {
		note.set(&metav1.Condition{Status: metav1.ConditionTrue, Reason: "Found", LastTransitionTime: metav1.Now()})
	}
	return found, nil
}

// send stores the note and calls create. It takes the note back if nothing can come of the creation.
func (e External[T]) send(ctx context.Context, c client.Client, note creationNote, create func() error) error {
	before := note.get()
	note.set(&metav1.Condition{Status: metav1.ConditionUnknown, Reason: "Sent", LastTransitionTime: metav1.Now()})
	err := SaveStatus(ctx, c, note.obj)
	if err != nil {
		note.set(before)
		return err
	}
	err = create()
	refused := err != nil && e.DidNothing != nil && e.DidNothing(err)
	if refused {
		note.set(before)
	}
	return err
}

// isRecent reports whether a lookup may still miss the thing. A stored time is rounded down to a second.
func (e External[T]) isRecent(note *metav1.Condition) bool {
	return note != nil && time.Since(note.LastTransitionTime.Time)-time.Second < e.CreateWait
}

func isSeen(note *metav1.Condition) bool { return note != nil && note.Status == metav1.ConditionTrue }

// noteIn checks the arguments of a call, and returns the place of its note.
func (e External[T]) noteIn(obj client.Object, hasFunction bool) (creationNote, error) {
	_, err := statusFieldsOf(obj)
	isReserved := slices.Contains([]string{ready, reconciling, stalled}, e.Condition)
	switch {
	case err != nil:
		return creationNote{}, fmt.Errorf("keep.External needs an object with conditions: %w", err)
	case isReserved || len(validation.IsQualifiedName(e.Condition)) > 0:
		return creationNote{}, fmt.Errorf("keep.External needs a Condition of its own, such as DatabaseCreated, and got %q", e.Condition)
	case e.Find == nil || !hasFunction:
		return creationNote{}, errors.New("keep.External needs Find, and a function that creates or deletes")
	case e.CreateWait <= 0:
		return creationNote{}, errors.New("keep.External needs a CreateWait: how long the provider can take to show a new thing")
	}
	return creationNote{obj, e.Condition}, nil
}

// creationNote is a condition of an object that has conditions.
type creationNote struct {
	obj  client.Object
	name string
}

// conditions looks for the field each time, because the answer to a write may replace an embedded struct.
func (n creationNote) conditions() *[]metav1.Condition {
	fields, err := statusFieldsOf(n.obj)
	if err != nil {
		return new([]metav1.Condition) // the answer had no status
	}
	return fields.conditions
}

// get returns a copy of the condition, or nil.
func (n creationNote) get() *metav1.Condition {
	return meta.FindStatusCondition(*n.conditions(), n.name).DeepCopy()
}

// set replaces the condition, with its time. nil removes it.
func (n creationNote) set(to *metav1.Condition) {
	all := n.conditions()
	if to == nil {
		meta.RemoveStatusCondition(all, n.name)
		return
	}
	to.Type = n.name
	meta.SetStatusCondition(all, *to)
	meta.FindStatusCondition(*all, n.name).LastTransitionTime = to.LastTransitionTime
}
