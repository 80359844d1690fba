// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package sources has what packages controller and source must both know about any source.
package sources
