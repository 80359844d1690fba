// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package released has no code. Its tests compare the checkout with each release, which they read from the history of the repository.
package released
