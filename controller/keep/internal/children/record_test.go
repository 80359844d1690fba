// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The rest of the record's tests need a server, and are in test/integration/keep.

// A first creation confirms that nothing is there, and then annotates the owner and the child.
func TestRequestsForTheRecord(t *testing.T) {
	pvc := newPVC("default", "data", "1Gi")
	const create = "get (optional), live get (optional), live list, apply, list, patch, patch"
	checkRequests(t, "create", create, func(f *fixture) callUnderTest { return f.applyCallFor(pvc, keep.Retain, keep.Once) })

	// This client does not confirm that its cache is complete, so Once needs a live read.
	checkRequests(t, "settled", "get (optional), live get, list", func(f *fixture) callUnderTest {
		call := f.applyCallFor(pvc, keep.Retain, keep.Once)
		must(t, call())
		return call
	})
}

// By default, the fake client gives its objects no UIDs.
func TestRecordWithAPlainFakeClient(t *testing.T) {
	site := siteNamed("blog")
	c := fake.NewClientBuilder().WithScheme(newScheme()).WithObjects(site).Build()
	set := keep.Children{FieldOwner: "site", Kinds: []client.ObjectList{&corev1.PersistentVolumeClaimList{}}}
	apply := func() error { return set.Apply(t.Context(), c, site, retained(newPVC("default", "data", "1Gi"))) }
	must(t, apply())
	must(t, apply())
	must(t, c.Update(t.Context(), site))

	must(t, c.Delete(t.Context(), newPVC("default", "data", "1Gi")))

	_, reason, _ := keep.StateOf(apply())
	expect.Equal(t, "reason", reason, "DataMissing")
}
