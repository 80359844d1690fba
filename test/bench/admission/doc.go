// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package admission tests that the mutating webhooks of Wherry and controller-runtime produce the
// same objects.
//
// One case is a seed, which decides an object and a defaulter's edits to it. Each library returns a
// patch, which is applied with the API server's library. There are no recorded results:
// controller-runtime's object is the expected one, apart from the differences that each test names.
//
// The seeds are fixed, so running a test again repeats its failure. To add a kind of field or edit,
// extend node, randomManifest and randomDefaulter in generator_test.go.
package admission
