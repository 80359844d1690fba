// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"encoding/json"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
)

// blameStored improves err, the error from decoding an object in req, if the bad value comes from
// the object that is already stored in the cluster (req.OldObject). The new error says so, because
// the user would otherwise look for the mistake in a manifest that may well be correct. If the
// stored object is not to blame, blameStored returns err.
//
// scratch is an empty object of the webhook's type, which blameStored overwrites.
func blameStored(err error, req Request, decoder Decoder, scratch runtime.Object) error {
	// First decode only apiVersion and kind. If even that fails, the webhook is configured for the
	// wrong kind, and the stored values are not to blame.
	var typeMeta runtime.TypeMeta
	if json.Unmarshal(req.OldObject.Raw, &typeMeta) != nil {
		return err
	}
	typeJSON, _ := json.Marshal(typeMeta) // encoding two strings cannot fail
	if decoder.DecodeRaw(runtime.RawExtension{Raw: typeJSON}, scratch) != nil {
		return err
	}

	// The stored object is to blame if it fails with the same error. This also covers a patch to an
	// unrelated field, where the new object inherits the bad value.
	storedErr := decoder.DecodeRaw(req.OldObject, scratch)
	if storedErr == nil || !strings.HasSuffix(err.Error(), storedErr.Error()) {
		return err
	}
	return fmt.Errorf("the stored object cannot be decoded into the operator's Go type "+
		`(see "Correct a stored object" in Wherry's docs/debugging.md): %w`, storedErr)
}
