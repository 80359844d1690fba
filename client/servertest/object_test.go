// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package servertest_test

import (
	"fmt"
	"net/http"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests cover the methods that access stored objects directly, without a request. A new
// server gives its first write the resourceVersion 11. labelled returns a ConfigMap with one label.

// Put replaces all of an object but its UID, and Load replaces all of its target. Callers only ever
// get copies of the stored object.
func TestPutAndLoadCopyTheObject(t *testing.T) {
	server := servertest.New()
	expect.Equal(t, "found before Put", server.Load(configMap("x")), false)

	original := server.Put(labelled("x", "dropped-by-put"))
	replacement := configMap("x")
	replacement.UID = "ignored"
	replacement.CreationTimestamp = metav1.Unix(1, 0)
	returned := server.Put(replacement)

	// Neither change may reach the stored object.
	returned.SetName("changed")
	server.Object("configmaps", "default", "x").SetName("changed")

	got := labelled("x", "dropped-by-load")
	expect.Equal(t, "found after Put", server.Load(got), true)

	want := replacement.DeepCopy()
	want.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"}
	want.UID = original.GetUID()
	want.ResourceVersion = "12"
	expect.Equal(t, "loaded object", toJSON(got), toJSON(want))
}

// Restore returns to a snapshot with one new change for each object that differs from it.
func TestRestoreChangesOnlyWhatDiffers(t *testing.T) {
	server := servertest.New()
	server.Put(configMap("changed"))
	server.Put(newWidget("kept"))
	original := server.Put(newWidget("recreated", "metadata: {finalizers: [f]}"))
	snapshot := server.Snapshot()

	server.Put(labelled("changed", "1"))       // version 14
	server.Remove("widgets", "a", "recreated") // version 15, despite the finalizer
	server.Remove("widgets", "a", "absent")    // no change
	server.Put(newWidget("recreated"))         // version 16
	server.Put(newWidget("new"))               // version 17

	server.Restore(snapshot)

	// A change is "version: before to after", and an object is "name@resourceVersion".
	expect.Equal(t, "changes to Widgets by Restore", changesAfter(server, "widgets", 17), []string{
		"18: new@17 to nil",
		"20: recreated@16 to recreated@20",
	})
	expect.Equal(t, "all changes to ConfigMaps", changesAfter(server, "configmaps", 0), []string{
		"11: nil to changed@11",
		"14: changed@11 to changed@14",
		"19: changed@14 to changed@19", // by Restore
	})
	expect.Equal(t, "restored UID", server.Object("widgets", "a", "recreated").GetUID(), original.GetUID())
	expect.Equal(t, "restored labels", len(server.Object("configmaps", "default", "changed").GetLabels()), 0)
}

// These functions return no error. If a test misuses them, they panic with an explanation.
func TestMistakesOfATestPanic(t *testing.T) {
	server := servertest.New()
	server.Put(fromYAML("apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: x}, data: 5"))
	podV2 := &corev1.Pod{TypeMeta: metav1.TypeMeta{APIVersion: "v2", Kind: "Pod"}}
	tests := map[string]struct {
		call      func()
		wantPanic string
	}{
		"Put of an unknown kind": {
			call:      func() { server.Put(&corev1.Secret{}) },
			wantPanic: "no resource for *v1.Secret",
		},
		"Put of an unknown version": {
			call:      func() { server.Put(podV2) },
			wantPanic: "no resource for *v1.Pod",
		},
		"Put of an unencodable value": {
			call:      func() { server.Put(make(chan int)) },
			wantPanic: "unsupported type: chan int",
		},
		"Reply with an unencodable value": {
			call:      func() { servertest.Reply(http.StatusOK, func() {}) },
			wantPanic: "unsupported type: func()",
		},
		"Load of a ConfigMap whose data is a number": {
			call:      func() { server.Load(configMap("x")) },
			wantPanic: "load *v1.ConfigMap",
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			defer func() { expect.Contains(t, "panic", fmt.Sprint(recover()), tc.wantPanic) }()
			tc.call()
		})
	}
}
