// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package predicate

import (
	"reflect"
	"slices"
)

// Inline reports whether a predicate comes from this package and calls no user code, which means
// that it neither blocks nor panics.
//
// Deprecated: A cache calls all handlers, and so all predicates, in the same way.
func Inline[object any](p TypedPredicate[object]) bool {
	i, ok := p.(interface{ inline() bool })
	if !ok {
		return false
	}

	// Check the package too, because a user's type inherits the method if it embeds one of ours.
	t := reflect.TypeOf(p)
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.PkgPath() == reflect.TypeFor[Funcs]().PkgPath() && i.inline()
}

func callsUser[object any](p TypedPredicate[object]) bool { return !Inline(p) }

func (a and[object]) inline() bool  { return !slices.ContainsFunc(a, callsUser[object]) }
func (o or[object]) inline() bool   { return !slices.ContainsFunc(o, callsUser[object]) }
func (n not[object]) inline() bool  { return Inline(n.predicate) }
func (labelPredicate) inline() bool { return true }

func (f TypedFuncs[object]) inline() bool {
	return f.CreateFunc == nil && f.DeleteFunc == nil && f.UpdateFunc == nil && f.GenericFunc == nil
}
