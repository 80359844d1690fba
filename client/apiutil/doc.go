// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package apiutil finds out what an API object is: its form (see [Form]), its GroupVersionKind, whether the
// kind is namespaced, and which resource of the API server serves it.
package apiutil
