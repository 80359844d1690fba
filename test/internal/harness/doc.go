// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package harness has what the packages in test/integration share: it starts and stops their API server, and waits for conditions.
// Its time limits suit a slow, busy machine. Importing it removes USE_EXISTING_CLUSTER from the environment.
package harness
