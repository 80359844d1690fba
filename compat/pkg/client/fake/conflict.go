// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import "github.com/wherry-dev/wherry/client/fake"

// Tests written for controller-runtime compare the whole text of a conflict error, so use its
// wording. Like the choice of the default scheme, this is a process-wide side effect of an import.
func init() { fake.ConflictText = "object was modified" }
