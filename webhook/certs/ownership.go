// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"context"
	"errors"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
)

// conversionCA is how managedFields list the CA of a CRD's conversion webhook.
const conversionCA = `{"f:spec":{"f:conversion":{"f:webhook":{"f:clientConfig":{"f:caBundle":{}}}}}}`

// disownCAs leaves the CA in each CRD without a field manager.
//
// An earlier release of a CRD may have no conversion webhook. A server-side apply of that release would keep a CA that has a
// manager, and the API server would refuse the result. A CA without one is removed with its webhook, and stays in any other apply.
func (k *keeper) disownCAs(ctx context.Context) (failed error) {
	ctx, cancel := context.WithTimeout(ctx, syncLimit)
	defer cancel()
	for _, t := range k.targets {
		err := t.disownCA(ctx, k.client)
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("patch the managedFields of %s: %w", t, err))
		}
	}
	return failed
}

// disownCA takes a request of its own, because the writer of a field always becomes its manager.
func (t *target) disownCA(ctx context.Context, c client.Writer) error {
	ours, _ := t.clientConfigs(t.object)
	managers := t.object.GetManagedFields()
	others := slices.DeleteFunc(slices.Clone(managers), managesOnlyTheCA)
	// The API server ignores a patch that leaves no manager.
	if len(ours) == 0 || len(others) == len(managers) || len(others) == 0 {
		return nil
	}
	changed := t.object.DeepCopy()
	changed.SetManagedFields(others)
	err := c.Patch(ctx, changed, client.MergeFromWithOptions(t.object, client.MergeFromWithOptimisticLock{}))
	if err != nil {
		return err
	}
	t.keep(changed)
	return nil
}

func managesOnlyTheCA(entry metav1.ManagedFieldsEntry) bool {
	return entry.FieldsV1 != nil && entry.FieldsV1.GetRawString() == conversionCA
}
