// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package movetokeep holds the operator of docs/move-to-keep.md. The packages before, step1 and
// step2 are three releases of its reconciler, and database has what they share. The tests in
// test/integration/cluster run one release after the other.
package movetokeep
