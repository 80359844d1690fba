// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"context"
	"errors"
	"fmt"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// SaveStatus writes the status of obj at once. Call it before an action that must not be repeated, with a note of that action in
// the status. If it returns nil, obj was up to date, and the fields that the CRD has are stored. For a creation, use External.
//
// It fails with a conflict if the object has changed since it was read, and with NotFound if it is gone. It sets no conditions, so
// it also works outside Status, for any kind with the status subresource. It fills obj with the server's answer.
func SaveStatus(ctx context.Context, c client.Client, obj client.Object) error {
	if apiutil.IsNil(obj) || obj.GetResourceVersion() == "" {
		return errors.New("keep.SaveStatus needs an object that was read with the client")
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
