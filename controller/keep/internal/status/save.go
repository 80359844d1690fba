// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/controller/keep/internal/conditions"
	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
	"github.com/wherry-dev/wherry/controller/keep/internal/names"
	"github.com/wherry-dev/wherry/controller/keep/internal/outcome"
	"github.com/wherry-dev/wherry/controller/keep/internal/running"
)

// Save implements keep.SaveStatus.
func Save(ctx context.Context, c client.Client, obj client.Object) error {
	err := saveWholeStatus(ctx, c, obj)
	if apiutil.IsNil(obj) {
		return err
	}

	current := running.For(ctx, obj)
	current.LastSaveFailed.Store(err != nil)
	if err == nil {
		current.AddProgress(*conditions.Of(obj)...)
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
		return outcome.Stalled(names.ReasonRefused, "the server has dropped %s: install a CRD that has this field", path)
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
		s.oldStatus, err = conditions.StatusTree(s.stored)
	}
	if err == nil {
		s.newStatus, err = conditions.StatusTree(obj)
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

	responseStatus, err := conditions.StatusTree(response)
	return conditions.DroppedField("status", s.newStatus, responseStatus), err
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

// Store is like Save, but tolerates the server dropping some fields of the status.
func Store(ctx context.Context, c client.Client, obj client.Object) error {
	change, err := statusChangeOf(ctx, c, obj)
	if err != nil {
		return err
	}
	return change.save(ctx, c)
}

func (s statusChange) save(ctx context.Context, c client.Client) error {
	if err := sendStatus(ctx, c, s.obj, s.oldStatus, s.newStatus); err != nil {
		return fmt.Errorf("save the status: %w", err)
	}
	return nil
}
