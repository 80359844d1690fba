// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package running describes the reconcile that keep.Status is running. Status passes a [Reconcile] to
// the operator's function (the work) in its context, and that is the only way in which Status and the
// other functions of package keep share information about it.
package running
