// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
)

// SaveStatus writes obj's status immediately and fills in obj from the server's response. A nil
// error means that obj was up to date and its status is now stored.
//
// Use it before an action that must not be repeated, such as taking a snapshot. First set a note: a
// status field or condition that says that the action is about to start. Then call SaveStatus, and
// proceed only if it returns nil. If a later reconcile finds the note but no result, it must first
// check whether the action took place. To create a resource at a provider, use [External] instead.
//
// SaveStatus stores either the whole status or nothing. If the CRD is older than the operator, the
// server may drop a field. SaveStatus detects this with a dry run, resets obj to the stored object,
// and returns [Stalled] with the reason Refused. The fix is to install the current CRD.
//
// For this reason, don't use SaveStatus to store the result of an action: if it stores nothing, the
// result is lost and every retry repeats the action. Instead, set the result in obj and leave the
// write to [Status], which stores whichever fields the CRD has.
//
// SaveStatus fails with a conflict if the object has changed since it was read, and with NotFound
// if it is gone. After any other error the note is still in obj, and Status would write it. If the
// note would wrongly mark the action as done, remove it before you return the error.
//
// SaveStatus sets no conditions, so it also works outside Status, for any typed or unstructured
// object whose kind has the status subresource. For objects that Status accepts, it repairs
// conditions that the CRD rejects, just as Status does. Because a repair rewrites an invalid reason
// or an overlong message, a later reconcile would miss a note kept there and repeat the action.
// Keep the note in a dedicated field or in a valid condition.
//
// If the note is the object's first condition, set Ready=False along with it, or the object no
// longer holds back its parent's later stages. Status takes a Ready=False that SaveStatus has stored
// for progress, and still reports Ready=True if the work then returns nil.
func SaveStatus(ctx context.Context, c client.Client, obj client.Object) error {
	err := saveWholeStatus(ctx, c, obj)
	if apiutil.IsNil(obj) {
		return err
	}

	calls := callsFor(ctx, obj)
	calls.lastSaveFailed.Store(err != nil)
	if err == nil {
		calls.saved.add(*conditionsOf(obj)...)
	}
	return err
}

func saveWholeStatus(ctx context.Context, c client.Client, obj client.Object) error {
	change, err := statusChangeOf(ctx, c, obj)
	if err != nil {
		return err
	}

	// Store nothing if the server would drop any field. We can't tell which field is the caller's
	// note, so SaveStatus has to fail, and the caller will skip its action. If a partial write stored
	// the note anyway, the next reconcile would assume that the action had run.
	path, err := change.wouldDrop(ctx, c)
	if err != nil {
		return fmt.Errorf("save the status: %w", err)
	}
	if path != "" {
		// Reset obj, or Status would write the note later.
		reflect.ValueOf(obj).Elem().Set(reflect.ValueOf(change.stored).Elem())
		return Stalled("Refused", "the server has dropped %s: install a CRD that has this field", path)
	}

	return change.save(ctx, c)
}

// A statusChange is a status write that has been prepared, but not sent yet.
type statusChange struct {
	obj, stored          client.Object   // the caller's object, and the one on the server
	oldStatus, newStatus jsontree.Object // the status of stored, and that of obj
}

// statusChangeOf reads the stored object, and prepares the write of obj's status.
func statusChangeOf(ctx context.Context, c client.Client, obj client.Object) (s statusChange, err error) {
	if apiutil.IsNil(obj) || obj.GetResourceVersion() == "" {
		return s, errors.New("keep.SaveStatus needs an object that was read with the client")
	}

	s.obj = obj
	s.stored, err = storedObject(ctx, c, obj)
	if err == nil {
		s.oldStatus, err = statusTreeOf(s.stored)
	}
	if err == nil {
		s.newStatus, err = statusTreeOf(obj)
	}
	return s, err
}

// wouldDrop checks, with a dry run, whether the server would silently discard part of the new
// status, as it does with fields that the CRD lacks. It returns the path of one discarded field, or
// "" if there is none.
func (s statusChange) wouldDrop(ctx context.Context, c client.Client) (path string, err error) {
	if reflect.DeepEqual(s.oldStatus, s.newStatus) {
		return "", nil
	}

	response, err := copyOf(s.obj)
	if err != nil {
		return "", err
	}
	if err := patchStatus(ctx, c, response, s.oldStatus, s.newStatus, client.DryRunAll); err != nil {
		return "", err
	}

	// A dry run leaves the resourceVersion unchanged, but if a client wrapper dropped the dry-run
	// option, the status has just been stored. Take the new version so that the real write doesn't
	// conflict, which would make the caller skip an action whose note is already stored.
	s.obj.SetResourceVersion(response.GetResourceVersion())

	responseStatus, err := statusTreeOf(response)
	return droppedField("status", s.newStatus, responseStatus), err
}

// copyOf returns a deep copy of obj. It copies an unstructured object by way of JSON, because
// DeepCopyObject panics on values such as an int.
func copyOf(obj client.Object) (client.Object, error) {
	if _, ok := obj.(*unstructured.Unstructured); !ok {
		return obj.DeepCopyObject().(client.Object), nil
	}
	content, err := jsontree.Of(obj)
	return &unstructured.Unstructured{Object: content}, err
}

func (s statusChange) save(ctx context.Context, c client.Client) error {
	if err := sendStatus(ctx, c, s.obj, s.oldStatus, s.newStatus); err != nil {
		return fmt.Errorf("save the status: %w", err)
	}
	return nil
}

// droppedField recursively compares the JSON value that was sent with the one that the server
// returned as stored. It returns the path of the first value that went missing, or "" if none did.
// path is the location of sent itself, such as "status".
//
// Admission may legitimately modify the status, so a different non-zero value, or a list of a
// different length, does not count as dropped.
func droppedField(path string, sent, stored any) string {
	if list, ok := sent.([]any); ok && len(list) == 0 {
		return "" // protobuf turns an empty list into null
	}

	// For an object with fields, check the individual fields below instead, because they may all be
	// nulls that the server is supposed to remove.
	fields, _ := sent.(jsontree.Object)
	if isDropped(sent, stored) && len(fields) == 0 {
		return path
	}

	switch sent := sent.(type) {
	case jsontree.Object:
		for _, name := range slices.Sorted(maps.Keys(sent)) {
			if dropped := droppedField(path+"."+name, sent[name], jsontree.At(stored, name)); dropped != "" {
				return dropped
			}
		}
	case []any:
		items, _ := stored.([]any)
		if len(items) != len(sent) {
			return ""
		}
		for i := range sent {
			if dropped := droppedField(fmt.Sprintf("%s[%d]", path, i), sent[i], items[i]); dropped != "" {
				return dropped
			}
		}
	}
	return ""
}

// isDropped reports whether the server discarded the value sent. A discarded value comes back as
// nil, or as the zero value if its Go field lacks omitempty.
func isDropped(sent, stored any) bool {
	if stored == nil {
		return sent != nil
	}
	return !isZero(sent) && isZero(stored)
}

func isZero(value any) bool { return value == nil || reflect.ValueOf(value).IsZero() }
