// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package subject holds what CheckRestart, CheckSpecs and CheckUpgrade share: the object under test,
// the requests that delete and create it, and the waits for the operator's reaction.
//
// It uses the operator's metrics to tell when it is idle, and the API server's audit log to tell
// what it wrote. The checks therefore also work for an operator that does not use package keep.
//
// ../checks/DESIGN.md lists the limit of each wait.
package subject
