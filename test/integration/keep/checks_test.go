// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// This file has the fixture's assertions. A "want" method checks once, and a "wait" method polls
// for up to harness.Timeout. Both stop the test if they fail.

// anyMessage is the text for wantStalled that matches every error.
const anyMessage = ""

// wantError checks that err is an error whose message contains text.
func (f *fixture) wantError(err error, text string) {
	f.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		f.Fatalf("got the error %v, want one that contains %q", err, text)
	}
}

// wantState checks how keep.Status would report err. The format of want is "condition/reason".
func (f *fixture) wantState(err error, want string) {
	f.Helper()
	condition, reason, _ := keep.StateOf(err)
	if got := condition + "/" + reason; got != want {
		f.Fatalf("got %s for the error %v, want %s", got, err, want)
	}
}

// wantStalled checks that err contains text, and would make the owner Stalled for reason.
func (f *fixture) wantStalled(err error, reason, text string) {
	f.Helper()
	f.wantError(err, text)
	f.wantState(err, "Stalled/"+reason)
}

// wantAPIError checks that err comes from the API server, and has the given reason.
func (f *fixture) wantAPIError(err error, want metav1.StatusReason) {
	f.Helper()
	if got := apierrors.ReasonForError(err); got != want {
		f.Fatalf("got the error %v with the reason %q, want %q", err, got, want)
	}
}

func (f *fixture) wantNoSubstring(got, unwanted string) {
	f.Helper()
	if strings.Contains(got, unwanted) {
		f.Fatalf("got %q, want it not to contain %q", got, unwanted)
	}
}

// wantExists checks that the server has obj, and reloads it.
func (f *fixture) wantExists(obj client.Object) {
	f.Helper()
	if !f.exists(obj) {
		f.Fatalf("%s was not found, want it to exist", obj.GetName())
	}
}

// wantGone checks that the server has no object with the name of obj.
func (f *fixture) wantGone(obj client.Object) {
	f.Helper()
	if f.exists(obj) {
		f.Fatalf("got %+v, want NotFound", obj)
	}
}

// wantUnchanged checks that the stored object still has the resourceVersion of obj.
func (f *fixture) wantUnchanged(obj client.Object) {
	f.Helper()
	stored := obj.DeepCopyObject().(client.Object)
	f.reload(stored)
	if got, want := stored.GetResourceVersion(), obj.GetResourceVersion(); got != want {
		f.Fatalf("%s has changed: got the resourceVersion %q, want %q", obj.GetName(), got, want)
	}
}

// wantTerminating checks that obj, as last read, is being deleted.
func (f *fixture) wantTerminating(obj client.Object) {
	f.Helper()
	if obj.GetDeletionTimestamp().IsZero() {
		f.Fatalf("%s has no deletionTimestamp, want one", obj.GetName())
	}
}

// wantNotTerminating checks that obj, as last read, is not being deleted.
func (f *fixture) wantNotTerminating(obj client.Object) {
	f.Helper()
	if since := obj.GetDeletionTimestamp(); !since.IsZero() {
		f.Fatalf("%s has the deletionTimestamp %v, want none", obj.GetName(), since)
	}
}

// wantControlledBySite reloads obj, and checks its controller reference.
func (f *fixture) wantControlledBySite(obj client.Object) {
	f.Helper()
	f.reload(obj)
	if !metav1.IsControlledBy(obj, f.site) {
		f.Fatalf("%s has the controller %v, want the Site with the UID %s",
			obj.GetName(), metav1.GetControllerOf(obj), f.site.UID)
	}
}

// wantNoOwners checks that obj, as last read, has no owner references.
func (f *fixture) wantNoOwners(obj client.Object) {
	f.Helper()
	if owners := obj.GetOwnerReferences(); len(owners) > 0 {
		f.Fatalf("%s has the owner references %v, want none", obj.GetName(), owners)
	}
}

// wantOutlivesOwner checks that the object named in m exists, is not being deleted, and is safe
// from the garbage collector.
func (f *fixture) wantOutlivesOwner(m manifest) {
	f.Helper()
	obj := f.getStored(m)
	f.wantNotTerminating(obj)
	f.wantNoOwners(obj)
}

// wantField checks the JSON encoding of a field of obj. A missing field is "null".
func (f *fixture) wantField(obj *unstructured.Unstructured, path, wantJSON string) {
	f.Helper()
	if got := f.fieldJSON(obj, path); got != wantJSON {
		f.Fatalf("%s of %s:\ngot  %s\nwant %s", path, obj.GetName(), got, wantJSON)
	}
}

// wantConfigMaps checks the namespace's ConfigMaps. They are given as "name=text", sorted by name.
func (f *fixture) wantConfigMaps(want ...string) {
	f.Helper()
	f.must(f.compareConfigMaps(want))
}

func (f *fixture) wantNoConfigMaps() {
	f.Helper()
	f.must(f.compareConfigMaps(nil))
}

func (f *fixture) waitForConfigMaps(want ...string) {
	f.Helper()
	f.waitUntil("the ConfigMaps match", func() error { return f.compareConfigMaps(want) })
}

// compareConfigMaps ignores ConfigMaps without the key "index.html", such as kube-root-ca.crt.
func (f *fixture) compareConfigMaps(want []string) error {
	var list corev1.ConfigMapList
	f.must(liveClient.List(f.Context(), &list, client.InNamespace(f.ns)))

	var got []string
	for _, configMap := range list.Items {
		if text, ok := configMap.Data["index.html"]; ok {
			got = append(got, configMap.Name+"="+text)
		}
	}
	if !slices.Equal(got, want) {
		return fmt.Errorf("got the ConfigMaps %q in %s, want %q", got, f.ns, want)
	}
	return nil
}

// reconciling returns the conditions of a Site that is waiting or retrying, for wantConditions.
func reconciling(reason string) string {
	return "Ready=False/" + reason + " Reconciling=True/" + reason
}

// stalled returns the conditions of a Site that needs a person's help, for wantConditions.
func stalled(reason string) string {
	return "Ready=False/" + reason + " Stalled=True/" + reason
}

// wantConditions reloads the Site, and checks that its status is for the current generation and
// has exactly the given conditions. Each is written as "type=status/reason".
func (f *fixture) wantConditions(want ...string) {
	f.Helper()
	f.must(f.compareConditions(want))
}

func (f *fixture) waitForConditions(want ...string) {
	f.Helper()
	f.waitUntil("the Site's conditions match", func() error { return f.compareConditions(want) })
}

func (f *fixture) compareConditions(want []string) error {
	conditions, err := f.currentConditions()
	if err != nil {
		return err
	}

	var got []string
	for _, c := range conditions {
		got = append(got, fmt.Sprintf("%s=%s/%s", c.Type, c.Status, c.Reason))
	}
	if strings.Join(got, " ") != strings.Join(want, " ") {
		return fmt.Errorf("got the conditions %v, want %v", got, want)
	}
	return nil
}

// currentConditions reloads the Site. It returns an error if the status is for an old generation.
func (f *fixture) currentConditions() ([]metav1.Condition, error) {
	f.reload(f.site)
	if got, want := f.site.Status.ObservedGeneration, f.site.Generation; got != want {
		return nil, fmt.Errorf("got the observedGeneration %d, want %d", got, want)
	}
	return f.site.Status.Conditions, nil
}

// readyCondition returns the Ready condition of the Site as last read.
func (f *fixture) readyCondition() *metav1.Condition {
	f.Helper()
	ready := meta.FindStatusCondition(f.site.Status.Conditions, "Ready")
	if ready == nil {
		f.Fatalf("got the conditions %+v, want one of the type Ready", f.site.Status.Conditions)
	}
	return ready
}

// waitUntil waits until try returns nil.
func (f *fixture) waitUntil(what string, try func() error) {
	f.Helper()
	harness.Eventually(f.T, what, try)
}

// waitUntilTrue waits until done returns true.
func (f *fixture) waitUntilTrue(what string, done func() bool) {
	f.Helper()
	harness.Within(f.T, harness.Timeout, what, done)
}

// waitUntilCreateIsRejected repeats a dry run until it fails. Admission reads from caches, so it
// notices a new policy or a deleted namespace only after a moment.
func (f *fixture) waitUntilCreateIsRejected(obj client.Object) {
	f.Helper()
	f.waitUntilTrue("the server rejects "+obj.GetName(), func() bool {
		probe := obj.DeepCopyObject().(client.Object)
		return liveClient.Create(f.Context(), probe, client.DryRunAll) != nil
	})
}
