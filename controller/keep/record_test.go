// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"testing"

	"github.com/wherry-dev/wherry/controller/keep"
)

// The rest of the record's tests need a server, and are in test/integration/keep.

// A first creation confirms that nothing is there, and then annotates the owner and the child.
func TestRequestsForTheRecord(t *testing.T) {
	pvc := newPVC("default", "data", "1Gi")
	const create = "get (optional), live get (optional), apply, list, patch, patch"
	checkRequests(t, "create", create, func(f *fixture) callUnderTest { return f.applyCallFor(pvc, keep.Retain, keep.Once) })

	// This client does not confirm that its cache is complete, so Once needs a live read.
	checkRequests(t, "settled", "get (optional), live get, list", func(f *fixture) callUnderTest {
		call := f.applyCallFor(pvc, keep.Retain, keep.Once)
		must(t, call())
		return call
	})
}
