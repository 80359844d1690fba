// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/client-go/dynamic"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// An objectTracker follows the object named "a" through the calls of a case. After each call it
// records every field of the stored object and of the caller's copy. It records them as
// differences, so that outcomes.json stays short:
//
//	ok, stored {spec{size=2}}, caller {-apiVersion -kind}
//
// This call succeeded and changed spec.size on the server. The caller's copy equals the stored
// object, except that it lacks apiVersion and kind.
type objectTracker struct {
	t       *testing.T
	outcome *outcome
	ns      string
	// direct reaches the server without the library under test.
	direct dynamic.ResourceInterface
	// lastStored is the most recent state of the object that was seen on the server.
	lastStored map[string]any
}

// A callResult summarizes a call: the kind of its error if it failed, and otherwise its effect on
// the stored object.
type callResult string

const (
	storedChanged      callResult = "stored object changed"
	storedUnchanged    callResult = "stored object unchanged"
	storedAbsent       callResult = "no stored object"
	failsInClient      callResult = "error" // an error without a status from the server
	failsNotFound      callResult = "NotFound"
	failsConflict      callResult = "Conflict"
	failsAlreadyExists callResult = "AlreadyExists"
	failsMediaType     callResult = "UnsupportedMediaType"
)

// trackObject returns a tracker for the object "a" of this kind, which need not exist yet.
func trackObject(t *testing.T, o *outcome, ns string, kind schema.GroupVersionKind) *objectTracker {
	t.Helper()
	dynamicClient, err := dynamic.NewForConfig(server)
	must(t, err)
	resource, _ := meta.UnsafeGuessKindToResource(kind)

	tracker := &objectTracker{t: t, outcome: o, ns: ns, direct: dynamicClient.Resource(resource).Namespace(ns)}
	tracker.refresh()
	return tracker
}

// createAndTrack creates obj, which must be named "a". It returns the client that it used, whose
// field owner is "me", and a tracker.
func createAndTrack(t *testing.T, o *outcome, obj client.Object) (client.Client, *objectTracker) {
	t.Helper()
	c, err := client.NewWithWatch(server, client.Options{FieldOwner: "me"})
	must(t, err)
	kind, err := c.GroupVersionKindFor(obj)
	must(t, err)

	must(t, c.Create(t.Context(), obj))
	return c, trackObject(t, o, obj.GetNamespace(), kind)
}

// refresh reads the stored object, and returns how it has changed since the last read.
func (tr *objectTracker) refresh() (effect callResult, diff string) {
	tr.t.Helper()
	current, err := tr.direct.Get(tr.t.Context(), "a", metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return storedAbsent, "absent"
	}
	must(tr.t, err)

	before := tr.lastStored
	tr.lastStored = fieldsOf(tr.t, current)
	diff = diffFields(before, tr.lastStored)
	if diff == "{}" {
		return storedUnchanged, diff
	}
	return storedChanged, diff
}

// expectCall checks the result of a call that has returned err, and records the details.
func (tr *objectTracker) expectCall(label string, callersCopy any, err error, want callResult) {
	tr.t.Helper()
	got, storedDiff := tr.refresh()
	if err != nil {
		got = callResult(verdict(err))
	}
	if got != want {
		tr.t.Errorf("%s: got %q, want %q (error: %v)", label, got, want, err)
	}

	result := verdict(err)
	if statusErr, ok := errors.AsType[*apierrors.StatusError](err); ok {
		message := strings.ReplaceAll(statusErr.ErrStatus.Message, tr.ns, "*")
		result += fmt.Sprintf(" %d %s", statusErr.ErrStatus.Code, message)
	}
	callerDiff := diffFields(tr.lastStored, fieldsOf(tr.t, callersCopy))
	tr.outcome.note(label, fmt.Sprintf("%s, stored %s, caller %s", result, storedDiff, callerDiff))
}

// fieldsOf returns the JSON fields of an object, in a form that can be compared between runs.
func fieldsOf(t *testing.T, obj any) (fields map[string]any) {
	t.Helper()
	must(t, utiljson.Unmarshal([]byte(toJSON(t, obj)), &fields))

	// Types that embed Unstructured have an unexported field, which calls must not reset.
	if wrapper, ok := obj.(interface{ ownField() string }); ok {
		fields["own field"] = wrapper.ownField()
	}

	// The order of managedFields depends on the clock, so they become a map without times.
	metadata, _ := fields["metadata"].(map[string]any)
	if entries, ok := metadata["managedFields"].([]any); ok {
		byManager := map[string]any{}
		for _, item := range entries {
			entry := item.(map[string]any)
			subresource, _ := entry["subresource"].(string)
			key := fmt.Sprint(entry["manager"], " ", entry["operation"], " ", subresource)
			byManager[strings.TrimSpace(key)] = entry["fieldsV1"]
		}
		metadata["managedFields"] = byManager
	}
	return fields
}

// varyingFields are the fields whose values differ from run to run.
var varyingFields = []string{"namespace", "uid", "resourceVersion", "creationTimestamp", "deletionTimestamp", "continue"}

// diffFields describes how after differs from before: "-key" for a removed field, "key=value" for a
// new or changed one, and "key{...}" for changes in a nested object. Varying values print as "*".
func diffFields(before, after map[string]any) string {
	var found []string
	for _, key := range slices.Sorted(maps.Keys(before)) {
		if _, kept := after[key]; !kept {
			found = append(found, "-"+key)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(after)) {
		old, had := before[key]
		inner, isObject := after[key].(map[string]any)
		switch {
		case had && reflect.DeepEqual(old, after[key]):
		case isObject:
			oldInner, _ := old.(map[string]any)
			found = append(found, key+diffFields(oldInner, inner))
		case slices.Contains(varyingFields, key):
			found = append(found, key+"=*")
		default:
			found = append(found, fmt.Sprintf("%s=%v", key, after[key]))
		}
	}
	return "{" + strings.Join(found, " ") + "}"
}

// mergeFields merges nested maps. Unlike in a merge patch, a nil is stored and removes nothing.
func mergeFields(into, fields map[string]any) {
	for key, value := range fields {
		old, wasObject := into[key].(map[string]any)
		if inner, isObject := value.(map[string]any); wasObject && isObject {
			mergeFields(old, inner)
		} else {
			into[key] = value
		}
	}
}
