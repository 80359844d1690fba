// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package step1 is the release that uses keep for its children but still writes its own status.
package step1
