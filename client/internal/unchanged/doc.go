// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package unchanged decides whether a write would leave an object as it is, so that the client can
// skip the write. When in doubt, it assumes that the write would change the object.
package unchanged
