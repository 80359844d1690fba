// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package conformance checks that the fake client is compared with what a real API server does.
//
// One case is a sequence of client calls, from conformance.Cases in internal/client/conformance. The
// expected responses are in testdata/answers.json there. TestServer compares them with those of a
// real API server. After you add a case, record all responses again from the folder test, and read
// the diff:
//
//	go test ./integration/conformance -run TestServer -args -record
//
// To repeat one case, use -run TestServer/cases/NAME without -record.
package conformance
