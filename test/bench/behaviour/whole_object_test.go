// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"encoding/json"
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
)

// A wholeObject follows the object "a" through the calls of a case. It records every field of the stored object and of the caller's,
// but as differences, so that the outcomes stay short.
type wholeObject struct {
	t     *testing.T
	o     *outcome
	ns    string
	truth dynamic.ResourceInterface
	// last is the latest stored object that was seen.
	last map[string]any
}

func followWhole(t *testing.T, o *outcome, ns string, kind schema.GroupVersionKind) *wholeObject {
	t.Helper()
	d, err := dynamic.NewForConfig(server)
	must(t, err)
	resource, _ := meta.UnsafeGuessKindToResource(kind)
	w := &wholeObject{t: t, o: o, ns: ns, truth: d.Resource(resource).Namespace(ns)}
	w.look()
	return w
}

// look reads the object without the tested library, and returns how it has changed.
func (w *wholeObject) look() string {
	w.t.Helper()
	now, err := w.truth.Get(w.t.Context(), "a", metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return "absent"
	}
	must(w.t, err)
	before := w.last
	w.last = wholeFields(w.t, now)
	return wholeDifferences(before, w.last)
}

// step records the error of a call, how the stored object has changed, and how the caller's object differs from it.
func (w *wholeObject) step(name string, caller any, err error) {
	w.t.Helper()
	result := verdict(err)
	if status, ok := errors.AsType[*apierrors.StatusError](err); ok {
		result += fmt.Sprintf(" %d %s", status.ErrStatus.Code, strings.ReplaceAll(status.ErrStatus.Message, w.ns, "*"))
	}
	stored := w.look()
	w.o.note(name, fmt.Sprintf("%s, stored %s, caller %s", result, stored, wholeDifferences(w.last, wholeFields(w.t, caller))))
}

// wholeFields returns the fields of an object. managedFields become a map without times, because their order depends on the clock.
func wholeFields(t *testing.T, obj any) (fields map[string]any) {
	t.Helper()
	data, err := json.Marshal(obj)
	must(t, err)
	must(t, utiljson.Unmarshal(data, &fields))
	if own, ok := obj.(interface{ ownField() string }); ok {
		fields["own field"] = own.ownField()
	}
	metadata, _ := fields["metadata"].(map[string]any)
	if entries, ok := metadata["managedFields"].([]any); ok {
		managers := map[string]any{}
		for _, e := range entries {
			entry := e.(map[string]any)
			subresource, _ := entry["subresource"].(string)
			managers[strings.TrimSpace(fmt.Sprint(entry["manager"], " ", entry["operation"], " ", subresource))] = entry["fieldsV1"]
		}
		metadata["managedFields"] = managers
	}
	return fields
}

// wholeVarying are the fields whose values differ from run to run.
var wholeVarying = []string{"namespace", "uid", "resourceVersion", "creationTimestamp", "deletionTimestamp", "continue"}

// wholeDifferences returns the fields that are new or changed in after, and with a minus those that it lacks.
func wholeDifferences(before, after map[string]any) string {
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
			found = append(found, key+wholeDifferences(oldInner, inner))
		case slices.Contains(wholeVarying, key):
			found = append(found, key+"=*")
		default:
			found = append(found, fmt.Sprintf("%s=%v", key, after[key]))
		}
	}
	return "{" + strings.Join(found, " ") + "}"
}
