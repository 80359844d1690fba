// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package written keeps track of what an operator under test has written to the API server.
//
// The API server's audit log has the response to each create, update and patch. A [Log] takes these
// responses, and keeps the latest version of each object. To learn what the operator has changed
// during some step, take the log's [State] before and after the step, and compare the two.
//
// Responses are used instead of requests because they show what was stored. A patch that sets a
// field to the value that it already has is therefore no change. The price is that a patch through
// PartialObjectMetadata shows only what it has changed in the metadata.
package written
