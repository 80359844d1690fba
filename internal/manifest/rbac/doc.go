// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package rbac decides whether a role's rules allow a request, as the API server does.
package rbac
