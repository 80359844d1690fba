// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package schemes

import (
	"reflect"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
)

// Lacks reports whether the kind of obj cannot be determined because its type is missing from
// scheme. If scheme is defaultScheme, the types from k8s.io/api never count as missing, because
// programs don't have to register them.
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
