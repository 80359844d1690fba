// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package reconciler manages the children of a Database: a password, a PostgreSQL server, a PVC for
// backups, a migration Job, the application, and an optional autoscaler.
//
// The password and the PVCs outlive the Database, and a new Database with the same name reuses
// them.
//
// Start with reconciler.go. docs/children.md, docs/data.md and docs/stages.md explain each step.
//
// +groupName=data.example.com
// +versionName=v1
package reconciler
