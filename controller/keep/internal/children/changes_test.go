// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests cover Children.OnChange. changes_test.go in test/integration/keep has the cases that
// depend on the answers of a real server.

// recordChanges sets OnChange. The result gets a text such as "created ConfigMap a" for each call.
func (f *fixture) recordChanges() *[]string {
	var changes []string
	f.set.OnChange = func(_ context.Context, c keep.Change) {
		changes = append(changes, fmt.Sprintf("%s %s %s", c.Action, c.Child.Kind, c.Child.Name))
	}
	return &changes
}

// A call that fails still reports its successful writes, but never the write that has failed.
func TestOnChangeOmitsAFailedWrite(t *testing.T) {
	tests := map[string]struct {
		failing string
		want    []string
	}{
		"creation": {failing: "apply ConfigMap new"},
		"update":   {failing: "apply ConfigMap changed", want: []string{"created ConfigMap new"}},
		"deletion": {failing: "delete ConfigMap old", want: []string{"created ConfigMap new", "updated ConfigMap changed"}},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.mustApply(configMapWithText("changed", "1"), configMap("old"))
			changes := f.recordChanges()
			f.failRequest(tc.failing, errUnavailable)

			err := f.apply(configMap("new"), configMapWithText("changed", "2"))

			wantUnavailable(t, err)
			expect.Equal(t, "changes", *changes, tc.want)
		})
	}
}

// OnChange runs after all writes, so that even its panic cannot leave the work half done.
func TestOnChangeRunsAfterAllWrites(t *testing.T) {
	f := newFixture(t)
	f.mustApply(configMap("old"))
	f.set.OnChange = func(context.Context, keep.Change) { panic("nil recorder") }

	func() {
		defer func() { expect.Equal(t, "recovered panic", recover(), "nil recorder") }()
		f.mustApply(configMap("a"), configMap("b"))
	}()

	f.wantConfigMaps("a", "b")
}

// A Change names the owner and the stored child, and shares no memory with the caller's child.
func TestChangeDescribesTheChild(t *testing.T) {
	f := newFixture(t)
	var got keep.Change
	f.set.OnChange = func(ctx context.Context, c keep.Change) {
		expect.Equal(t, "has the caller's context", ctx == f.ctx, true)
		got = c
	}
	child := configMap("home")

	f.mustApply(child)

	expect.Equal(t, "has the caller's owner", got.Owner == client.Object(f.site), true)
	expect.Equal(t, "action", got.Action, keep.Created)
	expect.Equal(t, "kind", got.Child.GroupVersionKind(), corev1.SchemeGroupVersion.WithKind("ConfigMap"))
	expect.Equal(t, "metadata", got.Child.ObjectMeta, child.ObjectMeta)

	got.Child.Labels["edited"] = "yes"
	expect.Equal(t, "label of the caller's child", child.Labels["edited"], "")
}

// A deletion is reported once, even if a finalizer holds the child during several calls.
func TestOnChangeCoversDelete(t *testing.T) {
	f := newFixture(t)
	f.mustApply(configMap("held"), configMap("plain"), configMap("saved"))
	f.patchAsUser(configMap("held"), setOtherFinalizer)
	changes := f.recordChanges()

	for range 2 {
		wantReason(t, f.deleteChildren(retained(configMap("saved"))), "ChildDeleting")
	}

	expect.Equal(t, "changes", *changes, []string{"updated ConfigMap saved", "deleted ConfigMap held", "deleted ConfigMap plain"})
}

// With a current cache, OnChange costs no request. Without it, a retained child needs no lock.
func TestOnChangeCostsNoRequest(t *testing.T) {
	requests := func(f *fixture) (verbs []string, lastIsLocked bool) {
		f.mustApply(configMapWithText("a", "1"), configMapWithText("b", "1"), configMap("old"))
		f.mustApply(configMapWithText("a", "2"), retained(configMapWithText("b", "1")))
		must(t, f.deleteChildren())
		return f.sentVerbs, strings.Contains(f.lastBody["apply"], "resourceVersion")
	}
	plain, reporting := newFixture(t), newFixture(t)
	reporting.recordChanges()

	plainVerbs, plainIsLocked := requests(plain)
	reportingVerbs, reportingIsLocked := requests(reporting)

	expect.Equal(t, "requests with OnChange", reportingVerbs, plainVerbs)
	expect.Equal(t, "lock without OnChange", plainIsLocked, false)
	expect.Equal(t, "lock with OnChange", reportingIsLocked, true)
}
