// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package extension

import "k8s.io/apimachinery/pkg/types"

// AbsenceChecker is implemented by a controller that can tell which of its requests refer to
// objects that are not in the cache. The debug page uses it to mark objects as deleted.
type AbsenceChecker interface {
	// AbsenceCheck returns a function that reports true only if the named reconciled object is
	// definitely not in the cache. The function sends no requests.
	AbsenceCheck() func(types.NamespacedName) bool
}
