// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"context"
	"encoding/json"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/util/csaupgrade"

	"github.com/wherry-dev/wherry/client"
)

// needsTakeOver reports whether an object is the owner's, but was never applied as part of the set.
func (s *set) needsTakeOver(obj client.Object) bool {
	return s.controls(obj) && obj.GetLabels()[setLabel] != s.label
}

// takeOver lets the next apply remove what the field owner has written in other ways.
func (s *set) takeOver(ctx context.Context, live client.Object) error {
	if err := s.disownLifecycle(live); err != nil {
		return fmt.Errorf("read the fields of earlier writes: %w", err)
	}
	patch, err := csaupgrade.UpgradeManagedFieldsPatch(live, sets.New(s.fieldOwner), s.fieldOwner)
	if patch != nil {
		err = s.client.Patch(ctx, live, client.RawPatch(types.JSONPatchType, patch), client.FieldOwner(s.fieldOwner))
	}
	if err != nil {
		return fmt.Errorf("take over the fields of earlier writes: %w", err)
	}
	return nil
}

// disownLifecycle removes finalizers and owner references from the fields that would be taken over, so that they stay.
// Other controllers may have written them under the same name, which is often "manager".
func (s *set) disownLifecycle(live client.Object) error {
	entries := live.GetManagedFields()
	for i, entry := range entries {
		if entry.Manager != s.fieldOwner || entry.Operation != metav1.ManagedFieldsOperationUpdate || entry.FieldsV1 == nil {
			continue
		}
		var fields map[string]map[string]json.RawMessage
		if err := json.Unmarshal(entry.FieldsV1.GetRawBytes(), &fields); err != nil {
			return err
		}
		delete(fields["f:metadata"], "f:finalizers")
		delete(fields["f:metadata"], "f:ownerReferences")
		if len(fields["f:metadata"]) == 0 {
			delete(fields, "f:metadata") // an empty set would mean the metadata itself
		}
		rest, err := json.Marshal(fields)
		if err != nil {
			return err
		}
		entries[i].FieldsV1 = metav1.NewFieldsV1(string(rest))
	}
	live.SetManagedFields(entries)
	return nil
}
