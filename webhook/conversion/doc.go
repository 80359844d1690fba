// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package conversion implements conversion webhooks, which convert custom
// resources from one version to another.
//
// A kind is converted by the converter that is registered for it, or by its Go
// types: one version implements
// [github.com/wherry-dev/wherry/client/conversion.Hub], and all others implement
// [github.com/wherry-dev/wherry/client/conversion.Convertible].
//
// Add all versions to the scheme. Complete of a builder from NewWebhookManagedBy then serves the
// conversion webhook at the path /convert. Write this path into the CRD's spec.conversion. To keep
// the conversions out of your API types, pass functions to the builder's WithConverter.
//
// A conversion must work even if required fields are missing. During a server-side apply, the API
// server also converts partial objects, which have only the fields that one client has sent.
package conversion
