// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package certs gives a webhook server its certificate without cert-manager. The certificate lives in a Secret, all replicas
// serve it from memory, and its CA is written into the webhook configurations and CRDs that call them.
//
// It needs get, create and update on the Secret, and get and patch on those objects. It needs neither caches nor leadership.
package certs
