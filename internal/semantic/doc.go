// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package semantic compares API objects, including those with unexported fields.
package semantic
