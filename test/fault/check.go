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

// TimesCreated returns how often an object of this kind and name has been created in the run. That
// is 1 for an object that one step creates, but 2 in the plan that deletes it and creates it again.
// Compare it with the number of creations that an outside system has counted.
//
// ctx must be the context that was passed to Check. TimesCreated panics if it is not, or if the
// scheme lacks the object's kind.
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

// check calls the Check of the scenario, if it has one.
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
