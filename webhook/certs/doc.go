// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package certs gives a webhook server its certificate without cert-manager. The certificate lives in a Secret, all replicas
// serve it from memory, and its CA is written into the webhook configurations and CRDs that call them.
//
// It needs get, create and update on the Secret, and get and patch on those objects. With watch on them, a CA that someone removes
// is written again at once instead of within ten seconds. It needs neither caches nor leadership.
//
// The right to patch a mutating webhook configuration is close to that of an administrator: its holder can add a webhook that
// changes any object. With cert-manager, an operator does not need that right.
package certs
