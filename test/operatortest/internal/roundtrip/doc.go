// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package roundtrip makes an object with every field of its schema, and finds the fields that a conversion there and back has lost.
package roundtrip
