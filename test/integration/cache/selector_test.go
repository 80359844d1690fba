// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/fields"

	"github.com/wherry-dev/wherry/cluster"
	"github.com/wherry-dev/wherry/internal/expect"
)

// TestSelectorTheServerRefuses checks that reads fail at once with the server's error if the cache
// has a selector for a field that the kind does not have.
func TestSelectorTheServerRefuses(t *testing.T) {
	for _, form := range allFormsOf(configMapKind, widgetKind) {
		t.Run(form.String(), func(t *testing.T) {
			cl := startCluster(t, config, func(o *cluster.Options) {
				o.Cache.DefaultFieldSelector = fields.OneTermEqualSelector("spec.nothing", "x")
			})

			err := cl.GetClient().List(t.Context(), form.list())

			if !apierrors.IsBadRequest(err) {
				t.Fatalf("List returned %v, want BadRequest", err)
			}
			expect.Contains(t, "the error", err.Error(), "spec.nothing")
			expect.Contains(t, "the error", err.Error(), form.kind.Kind)
		})
	}
}
