// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package database defines the Database kind and builds its children. It is unaffected by the move
// to keep. The CRD is in databases.yaml.
package database
