// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package children_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests cover Children.OnChange. changes_test.go in test/integration/keep has the cases that
// depend on the answers of a real server.

// recordChanges sets OnChange. The result gets a text such as "created ConfigMap a" for each call.
func recordChanges(f *keeptest.Fixture) *[]string {
	var changes []string
	f.Set.OnChange = func(_ context.Context, c keep.Change) {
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
			f := keeptest.NewFixture(t)
			f.MustApply(keeptest.ConfigMapWithText("changed", "1"), keeptest.ConfigMap("old"))
			changes := recordChanges(f)
			f.FailRequest(tc.failing, keeptest.ErrUnavailable)

			err := f.ApplyChildren(keeptest.ConfigMap("new"), keeptest.ConfigMapWithText("changed", "2"))

			keeptest.WantUnavailable(t, err)
			expect.Equal(t, "changes", *changes, tc.want)
		})
	}
}

// OnChange runs after all writes, so that even its panic cannot leave the work half done.
func TestOnChangeRunsAfterAllWrites(t *testing.T) {
	f := keeptest.NewFixture(t)
	f.MustApply(keeptest.ConfigMap("old"))
	f.Set.OnChange = func(context.Context, keep.Change) { panic("nil recorder") }

	func() {
		defer func() { expect.Equal(t, "recovered panic", recover(), "nil recorder") }()
		f.MustApply(keeptest.ConfigMap("a"), keeptest.ConfigMap("b"))
	}()

	f.WantConfigMaps("a", "b")
}

// A Change names the owner and the stored child, and shares no memory with the caller's child.
func TestChangeDescribesTheChild(t *testing.T) {
	f := keeptest.NewFixture(t)
	var got keep.Change
	f.Set.OnChange = func(ctx context.Context, c keep.Change) {
		expect.Equal(t, "has the caller's context", ctx == f.Context, true)
		got = c
	}
	child := keeptest.ConfigMap("home")

	f.MustApply(child)

	expect.Equal(t, "has the caller's owner", got.Owner == client.Object(f.Site), true)
	expect.Equal(t, "action", got.Action, keep.Created)
	expect.Equal(t, "kind", got.Child.GroupVersionKind(), corev1.SchemeGroupVersion.WithKind("ConfigMap"))
	expect.Equal(t, "metadata", got.Child.ObjectMeta, child.ObjectMeta)

	got.Child.Labels["edited"] = "yes"
	expect.Equal(t, "label of the caller's child", child.Labels["edited"], "")
}

// A deletion is reported once, even if a finalizer holds the child during several calls.
func TestOnChangeCoversDelete(t *testing.T) {
	f := keeptest.NewFixture(t)
	f.MustApply(keeptest.ConfigMap("held"), keeptest.ConfigMap("plain"), keeptest.ConfigMap("saved"))
	f.PatchAsUser(keeptest.ConfigMap("held"), keeptest.SetOtherFinalizer)
	changes := recordChanges(f)

	for range 2 {
		keeptest.WantReason(t, f.DeleteChildren(keeptest.Retained(keeptest.ConfigMap("saved"))), "ChildDeleting")
	}

	expect.Equal(t, "changes", *changes, []string{"updated ConfigMap saved", "deleted ConfigMap held", "deleted ConfigMap plain"})
}

// With a current cache, OnChange costs no request. Without it, a retained child needs no lock.
func TestOnChangeCostsNoRequest(t *testing.T) {
	requests := func(f *keeptest.Fixture) (verbs []string, lastIsLocked bool) {
		f.MustApply(keeptest.ConfigMapWithText("a", "1"), keeptest.ConfigMapWithText("b", "1"), keeptest.ConfigMap("old"))
		f.MustApply(keeptest.ConfigMapWithText("a", "2"), keeptest.Retained(keeptest.ConfigMapWithText("b", "1")))
		keeptest.Must(t, f.DeleteChildren())
		return f.SentVerbs, strings.Contains(f.LastBody["apply"], "resourceVersion")
	}
	plain, reporting := keeptest.NewFixture(t), keeptest.NewFixture(t)
	recordChanges(reporting)

	plainVerbs, plainIsLocked := requests(plain)
	reportingVerbs, reportingIsLocked := requests(reporting)

	expect.Equal(t, "requests with OnChange", reportingVerbs, plainVerbs)
	expect.Equal(t, "lock without OnChange", plainIsLocked, false)
	expect.Equal(t, "lock with OnChange", reportingIsLocked, true)
}
