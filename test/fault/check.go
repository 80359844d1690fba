// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"fmt"

	"github.com/wherry-dev/wherry/client"
)

// stepsKey is the context key under which check passes the run's *steps to TimesCreated.
type stepsKey struct{}

// TimesCreated returns how many times an object of this kind and name has been created in the
// current run. Use it in a scenario's Check to detect duplicates, by comparing it with the number
// of creations that an outside system has counted.
//
// A constant won't do for that comparison. If one step creates the object, the count is normally 1,
// but it is 2 in the plan that deletes and recreates the object.
//
// TimesCreated panics if ctx is not the context that was passed to Check, or if the object's kind
// is not registered in the scheme.
func TimesCreated(ctx context.Context, object client.Object) int {
	s, ok := ctx.Value(stepsKey{}).(*steps)
	if !ok {
		panic("fault.TimesCreated must be called with the context that is passed to Check")
	}

	kind, err := s.client.GroupVersionKindFor(object)
	if err != nil {
		panic(fmt.Sprintf("fault.TimesCreated: %v", err))
	}
	mapping, err := s.client.RESTMapper().RESTMapping(kind.GroupKind())
	if err != nil {
		panic(fmt.Sprintf("fault.TimesCreated: %v", err))
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	return s.times[keyOf(mapping.Resource.GroupResource().String(), object.GetNamespace(), object.GetName())]
}

// check calls the scenario's Check function, if it has one.
func (r *run) check(ctx context.Context) *problem {
	if r.scenario.Check == nil {
		return nil
	}
	if err := r.scenario.Check(context.WithValue(ctx, stepsKey{}, r.steps), r.steps.client); err != nil {
		return &problem{text: checkFails + err.Error()}
	}
	return nil
}

// checkFails is the prefix of a problem that the scenario's Check has reported.
const checkFails = "Check failed: "
