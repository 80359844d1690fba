// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package provider implements a client for a fictional database provider, and a fake of its API.
//
// The provider makes an operator's job harder in two ways: it assigns the IDs itself, and its
// create call is not idempotent, so a repeated request creates a second database with the same key.
package provider
