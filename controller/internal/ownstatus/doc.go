// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package ownstatus is machinery: it drops the events that a controller causes by writing the status of its own objects.
//
// Package keep writes a status with a resourceVersion as its precondition. So an update from exactly that version to exactly the
// version of the answer is this write and nothing else. Every other event passes, also one that joins the write with other changes.
package ownstatus
