// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package httpserver has what the servers for webhooks, metrics, health probes and profiles share: their limits, their log,
// their TLS defaults, and the loop that serves until a context ends.
package httpserver
