// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package handler

// Inline reports whether a handler comes from this package and calls no user code, which means that
// it neither blocks nor panics after Prepare.
//
// Deprecated: A cache calls all handlers in the same way.
func Inline(h any) bool {
	i, ok := builtin(h).(interface{ inline() bool })
	return ok && i.inline()
}

func (*TypedEnqueueRequestForObject[object]) inline() bool { return true }
func (*enqueueOwner[object]) inline() bool                 { return true }

func (h lowPriorityWhenUnchanged[object, request]) inline() bool { return Inline(h.TypedEventHandler) }

func (h TypedFuncs[object, request]) inline() bool {
	return h.CreateFunc == nil && h.UpdateFunc == nil && h.DeleteFunc == nil && h.GenericFunc == nil
}
