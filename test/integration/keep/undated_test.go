// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"testing"
	"time"
)

// The child's status has no observedGeneration, so only the server's times in managedFields show whether
// it describes the new spec.
func TestChangedChildWithoutObservedGenerationHoldsBackAStage(t *testing.T) {
	f := newFixture(t)
	apply := func(image string) error {
		return defaultSet.ApplyStages(t.Context(), liveClient, f.site,
			stage{f.object(childSiteYAML.with("spec.image", image))}, stage{f.configMap("next", image)})
	}
	f.wantState(apply("old"), "Reconciling/ChildNotReady")
	f.patchStatus(f.object(childSiteYAML), `{"available":1,"phase":"Running"}`)
	time.Sleep(1100 * time.Millisecond) // those times have whole seconds
	f.must(apply("old"))

	f.wantError(apply("new"), "its controller has not seen the last change")
	f.wantConfigMaps("next=old")

	f.patchStatus(f.object(childSiteYAML), `{"available":2}`)
	f.must(apply("new"))
	f.wantConfigMaps("next=new")
}
