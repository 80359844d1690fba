// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package schemes checks whether a type is registered in a scheme. Unlike apiutil.GVKForObject, it
// logs no advice about unregistered types, which would be misleading when the caller can do without
// the kind.
package schemes
