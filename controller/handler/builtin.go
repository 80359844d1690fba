// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package handler

import (
	"reflect"

	"github.com/wherry-dev/wherry/controller/reconcile"
)

var thisPackage = reflect.TypeFor[TypedFuncs[any, reconcile.Request]]().PkgPath()

// builtin returns h if its type belongs to this package, and nil otherwise. It
// checks the type, not the methods: a user's type that embeds one of ours also
// has its methods.
func builtin(h any) any {
	t := reflect.TypeOf(h)
	if t != nil && t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t == nil || t.PkgPath() != thisPackage {
		return nil
	}
	return h
}

// Validate returns an error if a handler of this package was created with
// invalid arguments.
func Validate(h any) error {
	if v, ok := builtin(h).(interface{ validate() error }); ok {
		return v.validate()
	}
	return nil
}

// ReadsMetadataOnly reports whether a handler reads only the metadata of
// objects. It returns false for handlers of other packages.
func ReadsMetadataOnly(h any) bool {
	m, ok := builtin(h).(interface{ readsMetadataOnly() bool })
	return ok && m.readsMetadataOnly()
}

// prepare does the work of a handler that can block, which the first event
// would do otherwise. It does nothing for handlers of other packages.
func prepare(h any) error {
	if p, ok := builtin(h).(interface{ prepare() error }); ok {
		return p.prepare()
	}
	return nil
}
