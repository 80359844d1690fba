// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package schemes asks a scheme about a type without the advice that apiutil.GVKForObject logs. It is for callers that work without the
// kind, where that advice would be false.
package schemes
