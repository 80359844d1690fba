// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package written

// Package keep marks its children with this label and annotation. They are defined in its package
// names, which cannot be imported from here. Because clusters store them, they never change.
const (
	ChildrenLabel     = "wherry.dev/children" // on every child
	AppliedAnnotation = "wherry.dev/applied"  // on a child with the Replace rule
)
