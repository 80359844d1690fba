// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package writes lets a client find the reconcile that makes a write with an
// unrelated context, such as context.TODO(). Only the goroutine tells such a write
// from one of a runnable or a webhook. The result is for diagnosis alone.
package writes
