// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package reconciler keeps the children of a Database: a password, a PostgreSQL server, a claim for backups, a migration, the
// application, and an optional autoscaler. The password and the claims outlive the Database, and a new one of that name gets them back.
//
// docs/children.md explains each step.
//
// +groupName=data.example.com
// +versionName=v1
package reconciler
