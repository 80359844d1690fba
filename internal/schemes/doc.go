// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package schemes checks whether a scheme knows a type. Unlike apiutil.GVKForObject, it logs no
// advice about an unregistered type. That advice would be wrong for callers that can do without the
// kind.
package schemes
