// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package webhook provides the HTTPS server for the webhooks that the API
// server calls: admission, token reviews and conversions.
//
// A manager creates, starts and stops the server. Package controller/builder
// registers the webhooks of a kind. The subpackages admission, authentication
// and conversion implement the handlers.
//
// # Limits
//
// The API server sends each request as a review. The review of an update contains both the old and
// the new object. These limits bound the memory that one review can take:
//
//   - An admission or conversion review can have 7 MiB of JSON, in which each <, > and & takes six
//     bytes. A token review can have 1 MiB.
//   - An object can be 256 levels deep, and have 1,000,000 values.
//   - An object can have 400,000 list items, of which 200,000 may be objects.
//   - A whole conversion review can have twice the levels, values and items of one object.
//
// If a review exceeds a limit, your code is not called. An admission review is denied, even with
// failurePolicy Ignore. For a conversion review, the conversion fails.
//
// With failurePolicy Ignore, a user can still bypass a webhook with an object that the API server
// cannot send: a server that was built with Go 1.27 or later cannot encode more than 10,000 levels
// of JSON. It then admits the object unchecked.
//
// The limits also apply to objects that are already stored, so they can block the deletion of an
// object that is too large. To delete such an object, first exclude it from the webhook.
package webhook
