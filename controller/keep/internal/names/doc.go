// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package names lists all that package keep stores in a cluster: labels and annotations
// (metadata.go), finalizers (finalizers.go), and conditions with their reasons (conditions.go).
//
// Objects outlive the operator that wrote them, so no name, format or hash in this package may ever
// change. When you add one, also add it to the table in docs/settings.md in Wherry's repository.
package names
