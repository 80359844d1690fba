// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package provider implements keep.External. It calls the provider, records each step in the
// object's condition (condition.go) and annotation (annotation.go), and leaves the decisions to
// decide.go, which sends no requests. Start with [External.Ensure] and [External.Delete].
package provider
