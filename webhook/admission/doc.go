// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package admission implements admission webhooks: defaulters, which change
// objects before they are stored, and validators, which accept or reject them.
//
// [WithDefaulter] and [WithValidator] create a [Webhook] from functions for a Go
// type. A [Handler] works with the request itself. Package controller/builder
// registers webhooks with a manager's server.
//
// If a defaulter changes an object, the fields that the Go type does not know are
// kept, and so is the spelling of unchanged values. Fields without omitempty are
// added with their zero value, unless that is null.
package admission
