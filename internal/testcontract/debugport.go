// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package testcontract

// DebugPortVariable holds the port that the debug page prefers if its address asks for any port.
// make run sets it, so that an open tab survives a restart. Only the operator can decide whether the
// port is free, because another program may take it between a check and the operator's start.
const DebugPortVariable = "WHERRY_DEBUG_PORT"
