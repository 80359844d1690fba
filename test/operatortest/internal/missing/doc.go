// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package missing turns the RBAC permissions and scheme registrations that an operator lacked while
// it ran into a list of lines for the user to paste into the project.
package missing
