// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These deletions fail on purpose. Letting them go on would lose something for good.

// A kind that seems not to be installed may only be missing from discovery for a moment.
func TestUnknownUsedKindSkipsNoCleanUp(t *testing.T) {
	f := newFixture(t)
	f.addFinalizer(f.site, backupFinalizer)
	f.delete(f.site)
	f.reload(f.site)

	_, err := keep.FinalizerUsing(t.Context(), liveClient, f.site, backupFinalizer, f.object(thingYAML), cleanUpNothing)

	expect.Equal(t, "the kind is reported as unknown", meta.IsNoMatchError(err), true)
	f.wantExists(f.site)
}

// A namespace that cannot exist is a typo, and the PVC that was meant must stay.
func TestMistypedRetainedChildDeletesNothing(t *testing.T) {
	f := newFixture(t)
	pvc := f.mustApplyChild(pvcYAML)
	mistyped := f.object(pvcYAML)
	mistyped.SetNamespace(f.ns + ".")

	err := defaultSet.Delete(t.Context(), liveClient, f.site, keep.With(mistyped, keep.Retain))

	f.wantStalled(err, "Refused", "namespace")
	f.wantNotTerminating(pvc)
}
