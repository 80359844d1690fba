// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package movetokeep contains the operator for docs/move-to-keep.md. The before, step1 and step2
// packages are three releases of its reconciler, and database holds the code that they share. The
// tests in test/integration/cluster run the releases in sequence.
package movetokeep
