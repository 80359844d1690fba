// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package written keeps track of what an operator under test has written to the API server.
//
// The API server's audit log contains the response to each create, update and patch, from which a
// [Log] keeps the latest version of each object. To find out what the operator changed during a
// step, compare the log's [State] before and after it.
//
// The log uses responses rather than requests because they show what was actually stored, so a
// no-op patch does not count as a change. The drawback is that a patch through
// PartialObjectMetadata reveals only its changes to the metadata.
package written
