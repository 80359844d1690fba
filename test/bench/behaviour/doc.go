// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package behaviour contains cases that run on controller-runtime v0.25 and on Wherry. They are written for the import paths of
// controller-runtime and compiled twice:
//
//	go test ./behaviour                              with controller-runtime
//	go test -mod=mod -modfile=ours.mod ./behaviour   with Wherry, by the module in compat
//
// The Makefile writes ours.mod, which is go.mod with one more line:
//
//	replace sigs.k8s.io/controller-runtime => ../../compat
//
// A case records what it observes. outcomes.json contains these outcomes for both libraries, and README.md shows the differences. A
// test fails if an outcome has changed, if the libraries differ and the case does not quote compat/differences.md, or if it does and
// they agree. methods.json has the methods of what controller-runtime returns as an interface; Wherry's values must have them too.
// make behaviour records both files again.
package behaviour
