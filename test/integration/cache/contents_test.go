// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"testing"

	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/extension"
)

// CRDs are packed by default, but a transform that is set on their informer turns that off after
// the cache has chosen to pack them. The debug page must show the outcome.
func TestContentsShowThatALaterTransformTurnsPackingOff(t *testing.T) {
	cases := map[string]struct {
		transform  toolscache.TransformFunc
		wantPacked bool
	}{
		"without a transform": {wantPacked: true},
		"with a transform":    {transform: emptyAnnotations, wantPacked: false},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, config)
			informer, err := c.GetCache().GetInformer(t.Context(), &crd{})
			must(t, err)
			must(t, informer.(toolscache.SharedIndexInformer).SetTransform(tc.transform))
			begin(t, c)
			must(t, c.GetClient().Get(t.Context(), client.ObjectKey{Name: "widgets.example.com"}, &crd{}))

			contents := c.GetCache().(extension.Describer[cache.KindContents]).Contents()

			expect.Equal(t, "Packed", contents[0].Packed, tc.wantPacked)
		})
	}
}
