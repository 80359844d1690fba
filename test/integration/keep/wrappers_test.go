// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"encoding/json"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/extension"
)

// Apply has two optimizations for an unchanged child: its patch is not encoded, and the list for
// pruning omits it. A user's client wrapper may defeat either one, but the result must be the same,
// and the wrapper must be able to read the patch. Apply asks the cache to omit the desired children
// from that list, which saves decoding them.
func TestWrappersReadPatchesAndPrune(t *testing.T) {
	tests := map[string]struct {
		wrapper spyClient
		want    spyObservations
	}{
		"it passes everything on": {
			want: spyObservations{patchedText: "hello", patchEncodings: 0, listedObjects: 1},
		},
		"it wraps the patch": {
			wrapper: spyClient{hideTreePatch: true},
			want:    spyObservations{patchedText: "hello", patchEncodings: 1, listedObjects: 1},
		},
		"it limits lists": {
			wrapper: spyClient{extraListOptions: []client.ListOption{client.Limit(10)}},
			want:    spyObservations{patchedText: "hello", patchEncodings: 0, listedObjects: 2},
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			ctx := withAllKindsWatched(t.Context())
			set := childSet(&corev1.ConfigMapList{})

			// The optimizations must also pass through a wrapper from package client.
			spy := &test.wrapper
			spy.Client = client.WithFieldValidation(f.cachedClient(ctrl.Options{}), "Strict")
			kept, dropped := f.configMap("home", "hello"), f.configMap("old", "bye")
			f.must(set.Apply(ctx, spy, f.site, kept, dropped))
			spy.observed = spyObservations{}

			f.must(set.Apply(ctx, spy, f.site, f.configMap("home", "hello")))

			expect.Equal(t, "observations", spy.observed, test.want)
			f.wantUnchanged(kept)
			f.wantGone(dropped)
		})
	}
}

// spyClient is a client wrapper that records what passes through it.
type spyClient struct {
	client.Client
	extraListOptions []client.ListOption // added to each List
	hideTreePatch    bool                // pass on patches with only the methods of client.Patch
	observed         spyObservations
}

type spyObservations struct {
	patchedText    string // the ConfigMap's text in the last patch
	patchEncodings int    // how often the wrapped client has encoded a patch
	listedObjects  int    // the total of all lists
}

func (s *spyClient) Patch(ctx context.Context, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
	data, err := patch.Data(obj)
	if err != nil {
		return err
	}
	var configMap corev1.ConfigMap
	if err := json.Unmarshal(data, &configMap); err != nil {
		return err
	}
	s.observed.patchedText = configMap.Data["index.html"]

	patch = countingPatch{Patch: patch, TreePatch: patch.(extension.TreePatch), encodings: &s.observed.patchEncodings}
	if s.hideTreePatch {
		patch = struct{ client.Patch }{patch}
	}
	return s.Client.Patch(ctx, obj, patch, opts...)
}

func (s *spyClient) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	err := s.Client.List(ctx, list, append(opts, s.extraListOptions...)...)
	s.observed.listedObjects += meta.LenList(list)
	return err
}

// countingPatch counts the calls of Data. It still implements TreePatch, through which a client can
// inspect a patch without encoding it.
type countingPatch struct {
	client.Patch
	extension.TreePatch
	encodings *int
}

func (p countingPatch) Data(obj client.Object) ([]byte, error) {
	*p.encodings++
	return p.Patch.Data(obj)
}
