// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage

import (
	"strings"
	"time"

	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/internal/extension"
)

// deletedFact is the explanation shown on the page of an object that is missing from the cache.
const deletedFact = "This object is not in the cache. It was deleted, has never existed, or is not selected by the cache's options."

// markDeleted sets the deleted flag on each of the objects that is not in the controller's cache.
//
// It asks checker instead of looking for a delete event in the object's history, which would be
// unreliable: a predicate may have dropped the event, and an event with the right name may be for a
// child that has the same name as its owner.
func markDeleted(objects []Object, checker extension.AbsenceChecker) {
	if len(objects) == 0 {
		return
	}

	isAbsent := checker.AbsenceCheck()
	for i, o := range objects {
		name, err := toolscache.ParseObjectName(o.Name)
		objects[i].deleted = err == nil && isAbsent(name.AsNamespacedName())
	}
}

// state describes what the controller is doing with o, preceded by "deleted" if o is gone.
func (o *Object) state(now time.Time) string {
	if o.deleted {
		return strings.TrimSuffix("deleted, "+o.activity(now), ", ") // the activity may be empty
	}
	return o.activity(now)
}
