// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package schemes

import (
	"reflect"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
)

// Lacks reports whether the type of obj must be added to scheme before its kind can be determined.
// If scheme is the default scheme, the types from k8s.io/api need not be added.
func Lacks(scheme, defaultScheme *runtime.Scheme, obj runtime.Object) bool {
	if _, _, err := scheme.ObjectKinds(obj); !runtime.IsNotRegisteredError(err) {
		return false
	}
	return scheme != defaultScheme || !IsBuiltIn(obj)
}

// IsBuiltIn reports whether the type of obj is from k8s.io/api. obj must be a pointer.
func IsBuiltIn(obj runtime.Object) bool { return strings.HasPrefix(PackageOf(obj), "k8s.io/api/") }

// PackageOf returns the import path of the type of obj, which must be a pointer.
func PackageOf(obj runtime.Object) string { return reflect.TypeOf(obj).Elem().PkgPath() }
