// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package permissions finds the RBAC permissions that an operator lacks.
//
// The API server asks a [Checker] about each request that RBAC has not allowed. The Checker records
// the permission and allows the request, so that one run finds all of them. It leaves out the
// requests that Wherry can do without. Package missing turns the result into advice.
package permissions
