// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package conformance

// Difference is an intended difference between the responses of the fake client and the server.
type Difference struct {
	// Case is the name of a case. A * matches one part of it.
	Case string
	// Field is a part of the line that Diff returns.
	Field string
	// Why is the reason for the difference.
	Why string
}

// Differences contains all of them. A test fails if one no longer exists.
var Differences = []Difference{
	{"create/*/with a resourceVersion", "error.", "controller-runtime's fake answers a BadRequest, and tests ask for it; the server's 500 without a reason is an accident"},
	{"create/metadata form", "", "tests make fixtures of metadata objects; a live client refuses to create one before it sends anything"},
	{"update/*/no such version", "error.", "a version that is no number is only another wrong version; the server's 500 is its storage failing to parse it"},
	{"status/of a kind without", "error.", "controller-runtime's fake names the object, and tests compare the text; ours adds why"},
	{"scale/of a kind without", "error.", "as for the status"},
	{"patch/*/JSON, test that fails", "error.causes", "the fake says which operation failed, which the server keeps to itself"},
	{"patch/*/JSON, remove what is not there", "error.causes", "as above"},
	{"patch/*/JSON, unknown operation", "error.causes", "as above"},
	{"patch/*/JSON, test that fails", "error.message", "the message ends with that cause, so that a failed test prints it"},
	{"patch/*/JSON, remove what is not there", "error.message", "as above"},
	{"patch/*/JSON, unknown operation", "error.message", "as above"},
	{"apply/*/no owner", "error.message", "a live client of ours adds a hint to the server's message"},
	{"list/field without index", "error.", "the fake stands for a cached client too, whose answer this is: the index is missing in the test's builder"},
}
