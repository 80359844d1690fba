// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controllerutil

import (
	"slices"

	"github.com/wherry-dev/wherry/client"
)

// AddFinalizer adds a finalizer to the object in memory and reports whether the
// object changed. To write a single finalizer to the server without overwriting
// others, use client.AddFinalizer and client.RemoveFinalizer. In a reconciler, prefer
// Finalizer of package controller/keep, which also runs the clean-up.
func AddFinalizer(o client.Object, finalizer string) (finalizersUpdated bool) {
	have := o.GetFinalizers()
	if slices.Contains(have, finalizer) {
		return false
	}
	o.SetFinalizers(append(slices.Clone(have), finalizer))
	return true
}

// RemoveFinalizer removes a finalizer from the object in memory and reports
// whether the object changed.
func RemoveFinalizer(o client.Object, finalizer string) (finalizersUpdated bool) {
	have := o.GetFinalizers()
	if !slices.Contains(have, finalizer) {
		return false
	}
	o.SetFinalizers(slices.DeleteFunc(slices.Clone(have), func(f string) bool { return f == finalizer }))
	return true
}

// ContainsFinalizer reports whether the object has a finalizer.
func ContainsFinalizer(o client.Object, finalizer string) bool {
	return slices.Contains(o.GetFinalizers(), finalizer)
}
