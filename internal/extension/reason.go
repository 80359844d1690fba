// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package extension

// ReasonError is implemented by the errors of keep.Waiting and keep.Stalled, whose reason is not
// part of their message. The debug page shows it.
type ReasonError interface {
	error

	// ReasonIn returns the reason that keep.Status would report for tree, an error that contains this
	// one and perhaps others. It returns "" if tree is an ordinary failure.
	ReasonIn(tree error) string
}
