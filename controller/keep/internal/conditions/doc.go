// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package conditions makes the decisions for keep.Status and keep.SaveStatus: which conditions an
// outcome leads to (report.go), how often a new message is written (messages.go), and what to do if the
// server rejects a status or drops a part of it (repair.go, fallback.go). It sends no requests; package
// status does that.
package conditions
