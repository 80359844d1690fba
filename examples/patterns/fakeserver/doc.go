// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package fakeserver plays the server of every Instance in a simulated cluster, in which no
// container runs. It is for tests.
package fakeserver
