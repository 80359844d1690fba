// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package provider has the client of a made-up provider of databases, and a fake of that provider.
//
// The provider is of the hardest sort: it chooses the IDs, and it creates a second database of one name if it is asked twice.
package provider
