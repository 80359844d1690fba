// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package permissions finds the RBAC permissions that an operator lacks.
//
// The API server consults a [Checker] about every request that RBAC does not allow. The Checker
// records the permission and allows the request, so that a single run finds them all. It ignores
// requests that Wherry can do without. Package missing turns the result into advice.
package permissions
