// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package extension

import "k8s.io/apimachinery/pkg/types"

// AbsenceChecker is a controller that knows which of its requests name no object.
type AbsenceChecker interface {
	// AbsenceCheck returns a function that reports whether it is certain that the cache has no
	// reconciled object of a name. That function reads only memory.
	AbsenceCheck() func(types.NamespacedName) bool
}
