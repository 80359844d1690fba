// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package children_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The rest of the record's tests need a server, and are in test/integration/keep.

// A first creation confirms that nothing is there, and then annotates the owner and the child.
func TestRequestsForTheRecord(t *testing.T) {
	pvc := keeptest.NewPVC("default", "data", "1Gi")
	const create = "get (optional), live get (optional), live list, apply, list, patch, patch"
	checkRequests(t, "create", create, func(f *keeptest.Fixture) callUnderTest { return applyCallFor(f, pvc, keep.Retain, keep.Once) })

	// This client does not confirm that its cache is complete, so Once needs a live read.
	checkRequests(t, "settled", "get (optional), live get, list", func(f *keeptest.Fixture) callUnderTest {
		call := applyCallFor(f, pvc, keep.Retain, keep.Once)
		keeptest.Must(t, call())
		return call
	})
}

// By default, the fake client gives its objects no UIDs.
func TestRecordWithAPlainFakeClient(t *testing.T) {
	site := keeptest.SiteNamed("blog")
	c := fake.NewClientBuilder().WithScheme(keeptest.NewScheme()).WithObjects(site).Build()
	set := keep.Children{FieldOwner: "site", Kinds: []client.ObjectList{&corev1.PersistentVolumeClaimList{}}}
	apply := func() error {
		return set.Apply(t.Context(), c, site, keeptest.Retained(keeptest.NewPVC("default", "data", "1Gi")))
	}
	keeptest.Must(t, apply())
	keeptest.Must(t, apply())
	keeptest.Must(t, c.Update(t.Context(), site))

	keeptest.Must(t, c.Delete(t.Context(), keeptest.NewPVC("default", "data", "1Gi")))

	_, reason, _ := keep.StateOf(apply())
	expect.Equal(t, "reason", reason, "DataMissing")
}
