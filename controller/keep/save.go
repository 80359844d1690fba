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

// SaveStatus writes the status of obj at once, and fills obj with the server's answer. If it
// returns nil, obj was up to date, and its status is stored.
//
// Use it for an action that must not be repeated, such as taking a snapshot. Note in the status
// that the action is about to start, call SaveStatus, and act only if that returns nil. If a later
// reconcile finds the note but no result, it must first check whether the action has happened. To
// create a resource at a provider, use [External] instead.
//
// SaveStatus stores the whole status or nothing. If the CRD is older than the operator, the server
// may drop a field. SaveStatus finds that out with a dry run, and returns [Stalled] with the reason
// Refused. obj is then the stored object again. Install the current CRD.
//
// So do not call SaveStatus after an action, to store its result. If it stores nothing, the result
// is lost, and each retry runs the action again. Set the result in obj, and leave the write to
// [Status], which stores the fields that the CRD has.
//
// SaveStatus fails with a conflict if the object has changed since it was read, and with NotFound
// if it is gone. After any other error the note is still in obj, and Status would write it. So if
// the note says that an action is done which has not run, remove the note first.
//
// SaveStatus sets no conditions. So it also works outside Status, for any kind with the status
// subresource, typed or unstructured.
func SaveStatus(ctx context.Context, c client.Client, obj client.Object) error {
	change, err := statusChangeOf(ctx, c, obj)
	if err != nil {
		return err
	}
	// The dropped field may be the note, and then the action must not run. Or it may be another field, and then the note must not be
	// stored, because the next reconcile would take the action for done. So the status is stored whole or not at all.
	path, err := change.wouldDrop(ctx, c)
	if err != nil {
		return fmt.Errorf("save the status: %w", err)
	}
	if path != "" {
		reflect.ValueOf(obj).Elem().Set(reflect.ValueOf(change.stored).Elem()) // or Status would write the note
		return Stalled("Refused", "the server has dropped %s: install a CRD that has this field", path)
	}
	return change.save(ctx, c)
}

// statusChange is a status that is about to be saved.
type statusChange struct {
	obj, stored   client.Object
	before, after jsontree.Object // the status of stored, and that of obj
}

func statusChangeOf(ctx context.Context, c client.Client, obj client.Object) (s statusChange, err error) {
	if apiutil.IsNil(obj) || obj.GetResourceVersion() == "" {
		return s, errors.New("keep.SaveStatus needs an object that was read with the client")
	}
	s.obj = obj
	s.stored, err = storedObject(ctx, c, obj)
	if err == nil {
		s.before, err = statusTreeOf(s.stored)
	}
	if err == nil {
		s.after, err = statusTreeOf(obj)
	}
	return s, err
}

// wouldDrop returns the path of a field that the server would not store, or "".
func (s statusChange) wouldDrop(ctx context.Context, c client.Client) (path string, err error) {
	if reflect.DeepEqual(s.before, s.after) {
		return "", nil
	}
	answer, err := copyOf(s.obj)
	if err != nil {
		return "", err
	}
	if err := patchStatus(ctx, c, answer, s.before, s.after, client.DryRunAll); err != nil {
		return "", err
	}
	// A dry run keeps the resourceVersion. But if a wrapper of the client has dropped the option, the status is stored now. The write
	// that follows must not conflict with that, or the caller would skip an action whose note is stored.
	s.obj.SetResourceVersion(answer.GetResourceVersion())
	kept, err := statusTreeOf(answer)
	return droppedField("status", s.after, kept), err
}

// copyOf is DeepCopyObject, except that an unstructured object may hold any value that has a JSON form. An int would make that panic.
func copyOf(obj client.Object) (client.Object, error) {
	if _, ok := obj.(*unstructured.Unstructured); !ok {
		return obj.DeepCopyObject().(client.Object), nil
	}
	content, err := jsontree.Of(obj)
	return &unstructured.Unstructured{Object: content}, err
}

func (s statusChange) save(ctx context.Context, c client.Client) error {
	if err := sendStatus(ctx, c, s.obj, s.before, s.after); err != nil {
		return fmt.Errorf("save the status: %w", err)
	}
	return nil
}

// droppedField returns the path of a JSON value that sent has and stored lacks, or "". Admission may change values and lists.
func droppedField(path string, sent, stored any) string {
	if list, ok := sent.([]any); ok && len(list) == 0 {
		return "" // protobuf makes it null
	}

	fields, _ := sent.(jsontree.Object) // those decide, because the server removes nulls
	// A field without omitempty comes back as its zero value.
	isGone := (sent != nil && stored == nil) || (!isZero(sent) && isZero(stored))
	if isGone && len(fields) == 0 {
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

func isZero(value any) bool { return value == nil || reflect.ValueOf(value).IsZero() }
