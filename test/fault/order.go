// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
)

// repetitions is how often each object is reconciled again. Go iterates over a map of two in the same order seven times of eight,
// which is then missed in one step of 5,000.
const repetitions = 64

// orderPlan reconciles all objects again and again after each step. It finds lists that are built from a map.
var orderPlan = plan{repeated, controllers}

const reorderedRule = "has changed its order"

// onlyOrder makes orderPlan impossible after any other problem: so many reconciles at once may exhaust a fake, or a limit of retries.
func onlyOrder(err error) error {
	wrong, isProblem := errors.AsType[*problem](err)
	if isProblem && !slices.ContainsFunc(wrong.changes, func(c change) bool { return c.broken == reorderedRule }) {
		return errNotApplicable
	}
	return err
}

// writeLimit returns how many writes a step may have.
func (r *run) writeLimit() int {
	if r.plan == orderPlan {
		return repetitions * r.maxWrites
	}
	return r.maxWrites
}

// checkOrder is the fault of orderPlan after a step. It is a problem if a write changes the order of a list.
func (r *run) checkOrder(ctx context.Context, step int) error {
	if step == len(r.scenario.Steps) { // until then, a difference does not end the run
		r.traffic.meet(step)
	}
	stored := map[types.UID]map[string]any{}
	for _, objects := range r.listings[step] {
		for _, object := range objects {
			stored[object.GetUID()] = object.Object
		}
	}
	sent := r.traffic.count()
	r.process.manager.Load().repeat(ctx, time.Now().Add(r.timing.patience))
	_, err := r.pause(ctx)
	if err != nil {
		return err
	}
	writes := r.traffic.changesSince(sent)
	for _, write := range writes {
		var object unstructured.Unstructured
		if object.UnmarshalJSON(write.result) != nil {
			continue
		}
		delete(object.Object, "status") // its order restarts no pod
		key := keyOf(write.resource, object.GetNamespace(), object.GetName())
		for _, field := range reordered("", stored[object.GetUID()], object.Object) {
			if c := (change{place: place{key, field}, broken: reorderedRule}); !r.expected.excluded(c.place) {
				text := "after step %d, a reconcile without a cause reorders a list; if you build it from a Go map, sort it:\n%s"
				return &problem{fmt.Sprintf(text, step, list([]change{c})), []change{c}}
			}
		}
	}
	return r.hintAtUnfinished(ctx, step, writes)
}

// repeat has each known object reconciled repetitions times, or as often as fits before the deadline.
func (m *observedManager) repeat(ctx context.Context, deadline time.Time) {
	a, _ := m.activity(time.Time{}) // the wait that follows reports the error
	for range repetitions {
		m.hurry(a.known, time.Time{})
		for m.hasQueued() { // a queue merges equal keys
			if ctx.Err() != nil || time.Now().After(deadline) {
				return
			}
			time.Sleep(time.Millisecond)
		}
		time.Sleep(2 * time.Millisecond) // for the reconcile that has just begun
	}
}

func (m *observedManager) hasQueued() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, queues := range m.queues {
		if slices.ContainsFunc(queues, func(q queue) bool { return q.Len() > 0 }) {
			return true
		}
	}
	return false
}

// changesSince returns the writes that have changed an object, apart from the first requests.
func (t *traffic) changesSince(first int) (writes []request) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range t.requests[first:] {
		if r.changed && r.outside == nil {
			writes = append(writes, *r)
		}
	}
	return writes
}

// reordered returns the lists in two JSON values that have the same items in another order.
func reordered(path string, before, after any) (fields []string) {
	switch after := after.(type) {
	case map[string]any:
		before, _ := before.(map[string]any)
		for _, name := range slices.Sorted(maps.Keys(after)) {
			if name != "managedFields" {
				fields = append(fields, reordered(path+"."+name, before[name], after[name])...)
			}
		}
	case []any:
		before, _ := before.([]any)
		if len(before) != len(after) || reflect.DeepEqual(before, after) {
			return nil
		}
		if slices.Equal(sortedItems(before), sortedItems(after)) {
			return []string{path}
		}
		for i, item := range after {
			var name any = i
			if named, _ := item.(map[string]any); named["name"] != nil {
				name = named["name"]
			}
			fields = append(fields, reordered(fmt.Sprintf("%s[%v]", path, name), before[i], item)...)
		}
	}
	return fields
}

func sortedItems(items []any) (texts []string) {
	for _, item := range items {
		texts = append(texts, fmt.Sprint(item)) // it sorts the keys of maps
	}
	slices.Sort(texts)
	return texts
}
