// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package cleanup implements keep.Finalizer, keep.FinalizerUsing and keep.ReleaseAbandoned. It sends
// the requests, and leaves the decisions to package finalizers, which also explains the terms. Start
// with [Finalizer] and [Using].
package cleanup
