// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package provider has the client of a made-up provider of databases, and a fake of that provider.
//
// The provider is hard on an operator in two ways: it chooses the IDs itself, and it creates a
// second database of the same name if it gets the request twice.
package provider
