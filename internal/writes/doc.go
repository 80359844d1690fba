// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package writes lets a client attribute a write to a reconcile even if the write uses an unrelated
// context, such as context.TODO(). In that case, the calling goroutine is the only thing that
// distinguishes it from a write by a runnable or webhook. The result is used only for diagnostics.
package writes
