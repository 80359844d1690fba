// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package writes lets a client find out which reconcile a write belongs to, for diagnostics only.
//
// Normally the write's context identifies the reconcile, but a reconciler may use an unrelated
// context such as context.TODO(). Only the calling goroutine then distinguishes its write from one
// by a runnable or webhook. A controller therefore binds the reconcile's context to its worker
// goroutine with [Goroutine.Bind], and the client retrieves it with [Context].
package writes
