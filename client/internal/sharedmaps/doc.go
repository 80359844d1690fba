// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package sharedmaps keeps a patch from removing a whole map that several writers share, such as an
// object's labels.
//
// When a program removes the last key of a map, the JSON of a typed object omits the map, and the
// computed patch has "labels":null. That would also remove the keys that others have added since
// the program's read, so the real and the fake client send "labels":{"mine":null} instead.
//
// This is done only where the server stores an empty map like a missing one. In the spec of a
// custom resource, {} would remain, and could mean something else.
package sharedmaps
