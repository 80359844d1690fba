// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package httpserver holds the code that the servers for webhooks, metrics, health probes and
// profiles share: limits, error logging, TLS defaults, and serving until a context ends.
package httpserver
