// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package limits detects JSON that would cost far more to process than its size suggests. For
// example, the three bytes of the list item "{}," can decode to a struct of several hundred bytes.
// Deep nesting is costly too, because some decoders read a value again for each enclosing level.
package limits
