// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package unchanged decides whether a write would leave an object as it is. In doubt, it would not.
package unchanged
