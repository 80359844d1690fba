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

// conversionCA is the managedFields field set that contains only the caBundle of a CRD's conversion
// webhook.
const conversionCA = `{"f:spec":{"f:conversion":{"f:webhook":{"f:clientConfig":{"f:caBundle":{}}}}}}`

// disownCAs gives up our field ownership of the caBundle in each CRD, so that the user can roll the
// CRD back to a release that has no conversion webhook.
//
// Server-side apply preserves fields that another manager owns. If we owned the caBundle, applying
// the older release would remove the rest of the webhook but leave the caBundle behind, and the API
// server would reject the resulting CRD. A caBundle that nobody owns is removed along with its
// webhook, but survives any other apply.
func (k *keeper) disownCAs(ctx context.Context) (errs error) {
	ctx, cancel := context.WithTimeout(ctx, syncLimit)
	defer cancel()

	for _, t := range k.targets {
		err := t.disownCA(ctx, k.client)
		if err != nil {
			errs = errors.Join(errs, fmt.Errorf("patch the managedFields of %s: %w", t, err))
		}
	}
	return errs
}

// disownCA removes the managedFields entries of t that own only the caBundle. This takes a separate
// patch, because whoever writes the CA always becomes its manager.
func (t *target) disownCA(ctx context.Context, c client.Writer) error {
	configs, _ := t.clientConfigs(t.object)
	managers := t.object.GetManagedFields()
	otherManagers := slices.DeleteFunc(slices.Clone(managers), managesOnlyTheCA)

	// There is nothing to do if t doesn't call this server or has no caBundle-only entry. We also
	// can't remove the last entry, because the API server ignores a patch that leaves no manager.
	if len(configs) == 0 || len(otherManagers) == len(managers) || len(otherManagers) == 0 {
		return nil
	}

	obj := t.object.DeepCopy()
	obj.SetManagedFields(otherManagers)
	err := c.Patch(ctx, obj, client.MergeFromWithOptions(t.object, client.MergeFromWithOptimisticLock{}))
	if err != nil {
		return err
	}
	t.keep(obj)
	return nil
}

func managesOnlyTheCA(entry metav1.ManagedFieldsEntry) bool {
	return entry.FieldsV1 != nil && entry.FieldsV1.GetRawString() == conversionCA
}
