// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package sources holds the errors and helpers that packages controller and source share for
// inspecting an event source.
package sources
