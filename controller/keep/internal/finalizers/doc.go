// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package finalizers makes the decisions for keep.Finalizer, keep.FinalizerUsing and
// keep.ReleaseAbandoned. It sends no requests; package cleanup does that.
//
// A user is an object whose cleanup depends on another object, such as a Database that needs a
// Secret. The user has its own finalizer and puts a second one on the used object.
package finalizers
