// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package external decides what keep.External does next, based on the status condition that tracks
// the external resource and on a lookup at the provider. It sends no requests; package provider
// does that.
package external
