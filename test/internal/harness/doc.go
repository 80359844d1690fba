// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package harness provides the helpers shared by the packages in test/integration: it starts and
// stops their API server and waits for conditions, with timeouts that suit a slow, busy machine.
// Importing it removes USE_EXISTING_CLUSTER from the environment.
package harness
