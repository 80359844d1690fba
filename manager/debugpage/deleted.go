// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage

import (
	"strings"
	"time"

	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/internal/extension"
)

const deletedFact = "The cache does not have this object. It was deleted, has never existed, or is not selected by the cache's options."

// markDeleted asks the cache, because the causes do not tell: a predicate may drop the deletion,
// and a child may have the name of its owner.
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

// state says whether the object is deleted, and what the controller does with it.
func (o *Object) state(now time.Time) string {
	if o.deleted {
		return strings.TrimSuffix("deleted, "+o.activity(now), ", ")
	}
	return o.activity(now)
}
