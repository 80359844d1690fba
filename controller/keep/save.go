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

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
)

// SaveStatus writes the status of obj at once. Call it before an action that must not be repeated, with a note of that action in
// the status. If it returns nil, obj was up to date, and its status is stored. For a creation, use External.
//
// If the server drops a field, because the CRD is older than the operator, the error is Stalled with the reason Refused.
//
// It fails with a conflict if the object has changed since it was read, and with NotFound if it is gone. It sets no conditions, so
// it also works outside Status, for any kind with the status subresource. It fills obj with the server's answer.
func SaveStatus(ctx context.Context, c client.Client, obj client.Object) error {
	if apiutil.IsNil(obj) {
		return errNotRead
	}
	sent, err := statusTreeOf(obj)
	if err != nil {
		return err
	}
	if err := saveStatus(ctx, c, obj); err != nil {
		return err
	}
	stored, err := statusTreeOf(obj)
	if err != nil {
		return err
	}
	if path := droppedField("status", sent, stored); path != "" {
		return Stalled("Refused", "the server has dropped %s: install a CRD that has this field", path)
	}
	return nil
}

var errNotRead = errors.New("keep.SaveStatus needs an object that was read with the client")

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

// saveStatus is SaveStatus for a caller that checks its own field in the answer.
func saveStatus(ctx context.Context, c client.Client, obj client.Object) error {
	if obj.GetResourceVersion() == "" {
		return errNotRead
	}
	before, err := storedStatus(ctx, c, obj)
	if err != nil {
		return err
	}
	after, err := statusTreeOf(obj)
	if err != nil {
		return err
	}
	if err := sendStatus(ctx, c, obj, before, after); err != nil {
		return fmt.Errorf("save the status: %w", err)
	}
	return nil
}
