// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build wherry_operatortest

package testbuild

// Enabled reports whether the binary was built with [Tag].
const Enabled = true
