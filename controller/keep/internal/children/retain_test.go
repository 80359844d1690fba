// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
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
		"invalid child":   {firstChild: configMap(""), wantErr: "has no name"},
		"failing request": {firstChild: configMap("failing"), wantErr: "is restarting"},
		"child not ready": {firstChild: dbStatefulSet("1Gi"), wantErr: "StatefulSet"},
		"not in Kinds":    {firstChild: secretNamed("key"), wantErr: "never be pruned"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.set.KeepGoing = true
			f.mustApply(configMap("a"), configMap("b"), configMap("old"))
			f.hooks["apply ConfigMap failing"] = func() error { return errUnavailable }
			firstStage := []client.Object{tc.firstChild}
			secondStage := []client.Object{retained(configMap("a")), retained(configMap("b")), configMap("new")}

			err := f.set.ApplyStages(t.Context(), f, f.site, firstStage, secondStage)

			wantError(t, err, tc.wantErr)
			f.wantConfigMaps("a", "b", "old")
			f.wantNoOwners(configMap("a"))
			f.wantNoOwners(configMap("b"))
		})
	}
	t.Run("a failure to retain is reported beside an invalid child", func(t *testing.T) {
		f := newFixture(t)
		f.mustApply(configMap("home"))
		f.failRequest("patch ConfigMap home", errUnavailable)

		err := f.apply(configMap(""), retained(configMap("home")))

		wantError(t, err, "ConfigMap default/home: the server is restarting")
	})
	t.Run("a child is desired twice, once with Retain", func(t *testing.T) {
		f := newFixture(t)
		f.set.KeepGoing = true
		f.mustApply(configMap("home"))

		err := f.apply(configMap("home"), retained(configMap("home")))

		wantError(t, err, "desired twice")
		f.wantNoOwners(configMap("home"))
	})
}

// Delete deletes nothing until it has protected all children that have the rule Retain.
func TestDeleteRetainsFirst(t *testing.T) {
	for _, failingRequest := range []string{"live get ConfigMap c", "patch ConfigMap c"} {
		t.Run(failingRequest, func(t *testing.T) {
			f := newFixture(t)
			f.mustApply(configMap("a"), configMap("b"), configMap("c"))
			children := []client.Object{configMap("a"), retained(configMap("b")), retained(configMap("c"))}

			f.failRequest(failingRequest, errUnavailable)
			wantUnavailable(t, f.deleteChildren(children...))
			f.wantConfigMaps("a", "b", "c")

			f.stopFailing()
			must(t, f.deleteChildren(children...))
			f.wantConfigMaps("b", "c")
			f.wantNoOwners(configMap("c"))
		})
	}
	t.Run("an invalid child", func(t *testing.T) {
		f := newFixture(t)
		f.mustApply(configMap("home"))
		withoutName := retained(configMap(""))
		withConflictingRules := keep.With(configMap("home"), keep.Retain, keep.Replace)

		wantReason(t, f.deleteChildren(withoutName), "Refused")
		wantReason(t, f.deleteChildren(withConflictingRules), "Refused")

		f.wantConfigMaps("home")
	})
}

func TestRetainNeedsNoCache(t *testing.T) {
	t.Run("the cache fails", func(t *testing.T) {
		f := newFixture(t)
		f.mustApply(configMap("home"))
		f.failRequest("get ConfigMap home", errUnavailable)

		err := f.apply(retained(configMap("home")))

		wantUnavailable(t, err)
		f.wantNoOwners(configMap("home"))
	})
	t.Run("the cache lacks a child that has an unknown rule", func(t *testing.T) {
		f := newFixture(t)
		f.mustApply(configMap("home"))
		f.freezeEmptyCache()

		err := f.apply(keep.With(configMap("home"), keep.Retain, "typo"))

		wantReason(t, err, "Refused")
		f.wantNoOwners(configMap("home"))
	})
}

func TestFailureToRetainIsReportedOnlyIfItMatters(t *testing.T) {
	// A missing kind leaves nothing unprotected, so it must not hide the wait for an earlier stage.
	for request, test := range map[string]struct {
		serverErr  error
		wantReason string
	}{
		"live get ConfigMap home": {&meta.NoKindMatchError{}, "ChildNotReady"},
		"patch ConfigMap home":    {errDenied, "Refused"},
	} {
		t.Run("a stage waits after the "+request, func(t *testing.T) {
			f := newFixture(t)
			f.mustApply(configMap("home"))
			f.failRequest(request, test.serverErr)
			firstStage := []client.Object{keep.With(configMap("first"), keep.ReadyWhen("Never"))}
			secondStage := []client.Object{retained(configMap("home"))}

			err := f.set.ApplyStages(f.ctx, f, f.site, firstStage, secondStage)

			wantReason(t, err, test.wantReason)
		})
	}
	t.Run("the apply makes up for it", func(t *testing.T) {
		f := newFixture(t)
		f.mustApply(configMap("home"))
		f.failRequest("patch ConfigMap home", errUnavailable)

		// The nil child prevents all applies, so the failed patch matters.
		wantUnavailable(t, f.apply(nil, configMap("first"), retained(configMap("home"))))

		// Otherwise the apply of the child removes the owner reference.
		f.mustApply(retained(configMap("home")))
		f.wantNoOwners(configMap("home"))
	})
}
