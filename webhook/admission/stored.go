// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"encoding/json"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
)

// blameStored returns the error for a request that could not be decoded. If the cause is a value
// in the stored object, it says so: the user would search the manifest, which may be correct.
// Otherwise it returns err. It decodes into empty.
func blameStored(err error, req Request, decoder Decoder, empty runtime.Object) error {
	// An object of another kind is a mistake in the webhook configuration.
	var kind runtime.TypeMeta
	if json.Unmarshal(req.OldObject.Raw, &kind) != nil {
		return err
	}
	onlyKind, _ := json.Marshal(kind) // two strings cannot fail
	if decoder.DecodeRaw(runtime.RawExtension{Raw: onlyKind}, empty) != nil {
		return err
	}

	// After a patch of another field, the new object has the same error as the stored one.
	stored := decoder.DecodeRaw(req.OldObject, empty)
	if stored == nil || !strings.HasSuffix(err.Error(), stored.Error()) {
		return err
	}
	return fmt.Errorf("the object that is stored in the cluster does not fit the operator's Go type "+
		`(see "Correct a stored object" in Wherry's docs/debugging.md): %w`, stored)
}
