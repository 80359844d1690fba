// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package finalizers contains the example for docs/finalizers.md.
package finalizers
