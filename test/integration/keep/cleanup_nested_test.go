// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"testing"

	"github.com/wherry-dev/wherry/controller/keep"
)

// A clean-up may create children until it returns, even if a nested one has ended before.
func TestCleanUpCreatesAChildAfterANestedOne(t *testing.T) {
	f := newFixture(t)
	f.patch(f.site, `{"metadata":{"finalizers":["example.com/outer","example.com/inner","example.com/other"]}}`)
	f.delete(f.site)
	f.reload(f.site)

	_, err := keep.Finalizer(t.Context(), liveClient, f.site, "example.com/outer", func() error {
		_, innerErr := keep.Finalizer(t.Context(), liveClient, f.site, "example.com/inner", cleanUpNothing)
		f.must(innerErr)
		return f.applyChildren(f.configMap("during", ""))
	})

	f.must(err)
	f.wantExists(f.configMap("during", ""))
	f.wantError(f.applyChildren(f.configMap("afterwards", "")), "its owner is being deleted")
}
