// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package objectmeta changes an annotation or a finalizer of the object that is being reconciled,
// without overwriting a status that the reconciler has set but not yet written.
package objectmeta
