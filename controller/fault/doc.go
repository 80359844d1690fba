// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package fault records errors in user code that the controller recovered from.
//
// Deprecated: Use package controller/recovery.
package fault
