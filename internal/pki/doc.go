// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package pki creates keys and certificates: for webhooks, for metrics, and for the servers and users of tests.
package pki
