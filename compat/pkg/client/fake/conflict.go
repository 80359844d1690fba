// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import "github.com/wherry-dev/wherry/client/fake"

// Use controller-runtime's wording for conflict errors, because tests written for it compare the
// whole text. Like the choice of the default scheme, this is a process-wide side effect of an
// import.
func init() { fake.ConflictText = "object was modified" }
