// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package writes lets a client attribute a write to a reconcile even if the write uses an unrelated
// context, such as context.TODO(). Only the calling goroutine distinguishes such a write from one
// made by a runnable or a webhook. The result is used only for diagnostics.
package writes
