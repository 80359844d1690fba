// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package step2 is the release that uses keep for its children and its status.
package step2
