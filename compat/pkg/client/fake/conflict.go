// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import "github.com/wherry-dev/wherry/client/fake"

// Tests for controller-runtime compare the whole text of a conflict.
// NB: an init with an effect, as that of the default scheme.
func init() { fake.ConflictText = "object was modified" }
