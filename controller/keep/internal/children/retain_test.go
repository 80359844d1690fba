// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package children_test

import (
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
)

// A child that gets the rule Retain must lose its owner reference as soon as possible, or the
// garbage collector would delete it with its owner. The fixture names requests by verb, kind and
// name; a "live get" bypasses the cache, and a "patch" removes the reference.

// A call that ends early deletes nothing, but still protects the children that it has not reached.
func TestUnfinishedApplyRetainsAndDoesNotPrune(t *testing.T) {
	tests := map[string]struct {
		firstChild client.Object
		wantErr    string
	}{
		"invalid child":   {firstChild: keeptest.ConfigMap(""), wantErr: "has no name"},
		"failing request": {firstChild: keeptest.ConfigMap("failing"), wantErr: "is restarting"},
		"child not ready": {firstChild: keeptest.DbStatefulSet("1Gi"), wantErr: "StatefulSet"},
		"not in Kinds":    {firstChild: keeptest.SecretNamed("key"), wantErr: "never be pruned"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			f := keeptest.NewFixture(t)
			f.Set.KeepGoing = true
			f.MustApply(keeptest.ConfigMap("a"), keeptest.ConfigMap("b"), keeptest.ConfigMap("old"))
			f.Hooks["apply ConfigMap failing"] = func() error { return keeptest.ErrUnavailable }
			firstStage := []client.Object{tc.firstChild}
			secondStage := []client.Object{
				keeptest.Retained(keeptest.ConfigMap("a")), keeptest.Retained(keeptest.ConfigMap("b")), keeptest.ConfigMap("new"),
			}

			err := f.Set.ApplyStages(t.Context(), f, f.Site, firstStage, secondStage)

			keeptest.WantError(t, err, tc.wantErr)
			f.WantConfigMaps("a", "b", "old")
			f.WantNoOwners(keeptest.ConfigMap("a"))
			f.WantNoOwners(keeptest.ConfigMap("b"))
		})
	}
	t.Run("a failure to retain is reported beside an invalid child", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		f.MustApply(keeptest.ConfigMap("home"))
		f.FailRequest("patch ConfigMap home", keeptest.ErrUnavailable)

		err := f.ApplyChildren(keeptest.ConfigMap(""), keeptest.Retained(keeptest.ConfigMap("home")))

		keeptest.WantError(t, err, "ConfigMap default/home: the server is restarting")
	})
	t.Run("a child is desired twice, once with Retain", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		f.Set.KeepGoing = true
		f.MustApply(keeptest.ConfigMap("home"))

		err := f.ApplyChildren(keeptest.ConfigMap("home"), keeptest.Retained(keeptest.ConfigMap("home")))

		keeptest.WantError(t, err, "desired twice")
		f.WantNoOwners(keeptest.ConfigMap("home"))
	})
}

// Delete deletes nothing until it has protected all children that have the rule Retain.
func TestDeleteRetainsFirst(t *testing.T) {
	for _, failingRequest := range []string{"live get ConfigMap c", "patch ConfigMap c"} {
		t.Run(failingRequest, func(t *testing.T) {
			f := keeptest.NewFixture(t)
			f.MustApply(keeptest.ConfigMap("a"), keeptest.ConfigMap("b"), keeptest.ConfigMap("c"))
			children := []client.Object{
				keeptest.ConfigMap("a"), keeptest.Retained(keeptest.ConfigMap("b")), keeptest.Retained(keeptest.ConfigMap("c")),
			}

			f.FailRequest(failingRequest, keeptest.ErrUnavailable)
			keeptest.WantUnavailable(t, f.DeleteChildren(children...))
			f.WantConfigMaps("a", "b", "c")

			f.StopFailing()
			keeptest.Must(t, f.DeleteChildren(children...))
			f.WantConfigMaps("b", "c")
			f.WantNoOwners(keeptest.ConfigMap("c"))
		})
	}
	t.Run("an invalid child", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		f.MustApply(keeptest.ConfigMap("home"))
		withoutName := keeptest.Retained(keeptest.ConfigMap(""))
		withConflictingRules := keep.With(keeptest.ConfigMap("home"), keep.Retain, keep.Replace)

		keeptest.WantReason(t, f.DeleteChildren(withoutName), "Refused")
		keeptest.WantReason(t, f.DeleteChildren(withConflictingRules), "Refused")

		f.WantConfigMaps("home")
	})
}

func TestRetainNeedsNoCache(t *testing.T) {
	t.Run("the cache fails", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		f.MustApply(keeptest.ConfigMap("home"))
		f.FailRequest("get ConfigMap home", keeptest.ErrUnavailable)

		err := f.ApplyChildren(keeptest.Retained(keeptest.ConfigMap("home")))

		keeptest.WantUnavailable(t, err)
		f.WantNoOwners(keeptest.ConfigMap("home"))
	})
	t.Run("the cache lacks a child that has an unknown rule", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		f.MustApply(keeptest.ConfigMap("home"))
		f.FreezeEmptyCache()

		err := f.ApplyChildren(keep.With(keeptest.ConfigMap("home"), keep.Retain, "typo"))

		keeptest.WantReason(t, err, "Refused")
		f.WantNoOwners(keeptest.ConfigMap("home"))
	})
}

func TestFailureToRetainIsReportedOnlyIfItMatters(t *testing.T) {
	// A missing kind leaves nothing unprotected, so it must not hide the wait for an earlier stage.
	for request, test := range map[string]struct {
		serverErr  error
		wantReason string
	}{
		"live get ConfigMap home": {&meta.NoKindMatchError{}, "ChildNotReady"},
		"patch ConfigMap home":    {keeptest.ErrDenied, "Refused"},
	} {
		t.Run("a stage waits after the "+request, func(t *testing.T) {
			f := keeptest.NewFixture(t)
			f.MustApply(keeptest.ConfigMap("home"))
			f.FailRequest(request, test.serverErr)
			firstStage := []client.Object{keep.With(keeptest.ConfigMap("first"), keep.ReadyWhen("Never"))}
			secondStage := []client.Object{keeptest.Retained(keeptest.ConfigMap("home"))}

			err := f.Set.ApplyStages(f.Context, f, f.Site, firstStage, secondStage)

			keeptest.WantReason(t, err, test.wantReason)
		})
	}
	t.Run("the apply makes up for it", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		f.MustApply(keeptest.ConfigMap("home"))
		f.FailRequest("patch ConfigMap home", keeptest.ErrUnavailable)

		// The nil child prevents all applies, so the failed patch matters.
		keeptest.WantUnavailable(t, f.ApplyChildren(nil, keeptest.ConfigMap("first"), keeptest.Retained(keeptest.ConfigMap("home"))))

		// Otherwise the apply of the child removes the owner reference.
		f.MustApply(keeptest.Retained(keeptest.ConfigMap("home")))
		f.WantNoOwners(keeptest.ConfigMap("home"))
	})
}
