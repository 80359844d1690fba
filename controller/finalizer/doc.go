// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package finalizer manages several finalizers for one kind of object. It adds
// them to objects that are not being deleted, and runs and removes them when an
// object is being deleted.
//
// It changes objects only in memory. In new code, prefer Finalizer of package
// controller/keep, which also writes them.
package finalizer
