// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package pki creates keys and certificates for the webhook and metrics servers, and for the
// servers and users in tests.
package pki
