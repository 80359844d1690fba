// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"testing"

	"github.com/wherry-dev/wherry/controller/keep"
)

// Apply leaves out an empty "protocol", "volumeName" or "caBundle" even where that is a key in one
// of the maps below. Existing objects have therefore been stored without the key. Because these
// maps are immutable, sending the key now would make the server refuse every apply of such an
// object.
func TestImmutableMapThatWasStoredWithoutAnEmptyKey(t *testing.T) {
	t.Parallel()
	set := childSet(unstructuredList("storage.k8s.io/v1", "StorageClassList"), unstructuredList("v1", "PersistentVolumeList"))
	set.Anywhere = true
	const volumeYAML manifest = `{apiVersion: v1, kind: PersistentVolume, metadata: {name: $NAMESPACE},
		spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce]}}`

	tests := map[string]struct {
		child manifest
		path  string
	}{
		"parameters": {
			child: `{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: $NAMESPACE}, provisioner: example.com/disk}`,
			path:  "parameters",
		},
		"volumeAttributes": {
			child: volumeYAML.with("spec.csi", "{driver: disk.example.com, volumeHandle: disk}"),
			path:  "spec.csi.volumeAttributes",
		},
		"options": {
			child: volumeYAML.with("spec.flexVolume", "{driver: example.com/disk}"),
			path:  "spec.flexVolume.options",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			f := newSerialFixture(t)
			withoutKeys := f.object(test.child.with(test.path, "{tier: fast}"))
			f.must(set.Apply(t.Context(), liveClient, f.site, keep.With(withoutKeys, keep.Retain)))
			withKeys := f.object(test.child.with(test.path, `{tier: fast, protocol: "", volumeName: "", caBundle: ""}`))

			f.must(set.Apply(t.Context(), liveClient, f.site, keep.With(withKeys, keep.Retain)))

			f.wantField(withKeys, test.path, `{"tier":"fast"}`)
		})
	}
}
