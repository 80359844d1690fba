// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package dial recognizes the error of a connection that was never opened.
package dial
