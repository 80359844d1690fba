// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package dropfields gives access to rest.Config.DropManagedFields, which is new in client-go v0.38.
// It uses reflection so that it also compiles with v0.37, where the field counts as false.
package dropfields
