// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package audit reads the API server's audit log, which shows the operator's requests with their
// results. A [Recorder] passes the writes on to package written.
package audit
