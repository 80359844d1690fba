// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package schemes

import (
	"reflect"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
)

// Lacks reports whether the type of obj must be added to scheme before its kind is known. The default scheme needs no type of k8s.io/api.
func Lacks(scheme, defaultScheme *runtime.Scheme, obj runtime.Object) bool {
	if _, _, err := scheme.ObjectKinds(obj); !runtime.IsNotRegisteredError(err) {
		return false
	}
	return scheme != defaultScheme || !IsBuiltIn(obj)
}

// IsBuiltIn reports whether obj, which must be a pointer, has a type of k8s.io/api.
func IsBuiltIn(obj runtime.Object) bool { return strings.HasPrefix(PackageOf(obj), "k8s.io/api/") }

// PackageOf returns the import path of the type of obj, which must be a pointer.
func PackageOf(obj runtime.Object) string { return reflect.TypeOf(obj).Elem().PkgPath() }
