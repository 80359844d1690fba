// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package conformance

// Difference is an intended difference between the responses of the fake client and the server.
type Difference struct {
	// Case is the name of the case. A * matches one segment of the name.
	Case string
	// Field is a substring of the line that Diff returns.
	Field string
	// Why is the reason for the difference.
	Why string
}

// Differences lists every intended difference. A test fails if one of them no longer occurs.
var Differences = []Difference{
	{"create/*/with a resourceVersion", "error.", "tests rely on the BadRequest of controller-runtime's fake; the server returns 500"},
	{"create/metadata form", "", "tests create metadata-only objects as fixtures; a real client rejects them before sending a request"},
	{"update/*/no such version", "error.", "a non-numeric resourceVersion is a conflict; the server fails to parse it and returns 500"},
	{"status/of a kind without", "error.", "tests rely on the text of controller-runtime's fake; Wherry's fake adds the reason"},
	{"scale/of a kind without", "error.", "as for the status"},
	{"patch/*/JSON, test that fails", "error.causes", "the fake reports which operation failed, and the server does not"},
	{"patch/*/JSON, remove what is not there", "error.causes", "as above"},
	{"patch/*/JSON, unknown operation", "error.causes", "as above"},
	{"patch/*/JSON, test that fails", "error.message", "the message ends with that cause, so that a failed test prints it"},
	{"patch/*/JSON, remove what is not there", "error.message", "as above"},
	{"patch/*/JSON, unknown operation", "error.message", "as above"},
	{"apply/*/no owner", "error.message", "Wherry's real client adds a hint to the server's message"},
	{"*/*", "object was modified", "tests compare a conflict with the text of controller-runtime's fake"},
	{"*/*/*", "object was modified", "as above"},
	{"create/*/bad owner", "must not be empty", "the fake validates metadata with apimachinery, whose words Kubernetes 1.38 no longer uses"},
	{"update/*/deletionTimestamp", "field is immutable", "as before 1.38, the fake shows the value, and reports the field only once"},
	{"patch/*/merge, deletionTimestamp", "field is immutable", "as above"},
	{"patch/*/merge, UID", "field is immutable", "as above"},
	{"apply/*/other UID", "field is immutable", "as above"},
	{"list/field without index", "error.", "the fake behaves like a cached client, which returns this error for a missing index"},
}
