// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package database has the kind Database, and builds its children. The move to keep changes nothing
// in it. The CRD is in databases.yaml.
package database
