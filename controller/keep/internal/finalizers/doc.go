// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package finalizers decides about the finalizer of an object, and about the one that it puts on an object that it uses. It sends no
// request.
package finalizers
