// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package extension names what Wherry's own types offer beyond the interfaces of controller-runtime. Released interfaces cannot gain
// methods, so other layers find these features at run time. Each implementation asserts its interface, which lets the compiler
// check both sides.
package extension
