// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package conformance has no code. TestServer runs the cases of client/fake/conformance on a real API server, and compares the
// responses with those that are stored there. With -record, it writes them again.
package conformance
