// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package normalize rewrites objects of the built-in kinds so that they can be applied on every
// reconcile. It works on field names, because a program's scheme may lack their Go types. It sends
// no requests.
package normalize
