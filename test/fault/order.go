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

// repetitions is how often orderPlan reconciles each object after a step. Go iterates over a map
// with two entries in the same order seven times out of eight. With 64 repetitions, the chance of
// never seeing the other order is about 1 in 5,000.
const repetitions = 64

// orderPlan reconciles all objects repeatedly after each step. It finds lists whose order is
// unstable, usually because they are built from a Go map.
var orderPlan = plan{repeated, controllers}

const reorderedRule = "has changed its order"

// onlyOrder filters the result of orderPlan: any problem other than a reordered list becomes
// errNotApplicable. Such a problem need not be a bug, because so many reconciles may exhaust a fake
// or a retry limit.
func onlyOrder(err error) error {
	prob, isProblem := errors.AsType[*problem](err)
	if isProblem && !slices.ContainsFunc(prob.changes, func(c change) bool { return c.broken == reorderedRule }) {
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

// checkOrder carries out orderPlan after a step. It returns a problem if one of the extra
// reconciles changes the order of a list.
func (r *run) checkOrder(ctx context.Context, step int) error {
	// Mark the fault as injected only in the last step. From then on, any difference in the objects
	// ends the run, which would leave later steps unchecked.
	if step == len(r.scenario.Steps) {
		r.traffic.meet(step)
	}

	oldObjects := map[types.UID]map[string]any{}
	for _, objects := range r.listings[step] {
		for _, object := range objects {
			oldObjects[object.GetUID()] = object.Object
		}
	}

	requestsBefore := r.traffic.count()
	r.process.manager.Load().repeat(ctx, time.Now().Add(r.timing.patience))
	_, err := r.pause(ctx)
	if err != nil {
		return err
	}

	writes := r.traffic.changesSince(requestsBefore)
	for _, write := range writes {
		var object unstructured.Unstructured
		if object.UnmarshalJSON(write.result) != nil {
			continue
		}
		delete(object.Object, "status") // reordering a list in the status restarts no pod

		key := keyOf(write.resource, object.GetNamespace(), object.GetName())
		for _, field := range reordered("", oldObjects[object.GetUID()], object.Object) {
			if c := (change{place: place{key, field}, broken: reorderedRule}); !r.expected.excluded(c.place) {
				text := "after step %d, an extra reconcile reordered a list; if you build it from a Go map, sort it:\n%s"
				return &problem{fmt.Sprintf(text, step, list([]change{c})), []change{c}}
			}
		}
	}

	return r.hintAtUnfinished(ctx, step, writes)
}

// repeat reconciles each known object repetitions times, or until the deadline.
func (m *observedManager) repeat(ctx context.Context, deadline time.Time) {
	a, _ := m.activity(time.Time{}) // the caller's next pause reports any error
	for range repetitions {
		m.hurry(a.known, time.Time{})

		// Let the queues drain, or they would merge the next round with this one.
		for m.hasQueued() {
			if ctx.Err() != nil || time.Now().After(deadline) {
				return
			}
			time.Sleep(time.Millisecond)
		}
		time.Sleep(2 * time.Millisecond) // give the last reconcile time to run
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

// changesSince returns the writes that changed an object, starting at the request with index first.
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

// reordered compares two decoded JSON values at path. It returns the paths of the lists that have
// the same items in a different order.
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

		// The items themselves differ, perhaps by a reordered list inside them.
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
		texts = append(texts, fmt.Sprint(item)) // deterministic, because fmt sorts map keys
	}
	slices.Sort(texts)
	return texts
}
