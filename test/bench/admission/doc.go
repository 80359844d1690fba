// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package admission tests that the mutating webhooks of Wherry and controller-runtime produce the
// same objects.
//
// Each case is a seed that determines an object and a defaulter's edits to it. Each library returns
// a patch, which is applied with the same code that the API server uses. There are no golden
// results: controller-runtime's object is the expected one, apart from the differences that each
// test lists.
//
// The seeds are fixed, so failures are reproducible. To add a kind of field or edit, extend node,
// randomManifest and randomDefaulter in generator_test.go.
package admission
