// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package conformance runs the same cases on the fake client and on a real API server, and compares
// the responses.
//
// The server's responses are stored in testdata, so that the fake client can be tested without a server, and a change of the server
// is visible as a diff. TestServer in test/integration/conformance checks the stored responses. With -record, it writes them again.
//
// Values that differ between two runs are replaced. UIDs and resource versions become numbers in the order of their appearance, so
// that equal values stay equal. Times become "time". Unique names become the names that the case uses. The resource version and
// continue token of lists, suffixes of generated names, and storage keys and Go types in messages are removed.
//
// Differences lists the intended differences with their reasons.
package conformance
