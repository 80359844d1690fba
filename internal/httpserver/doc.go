// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package httpserver contains the code shared by the webhook, metrics, health probe and profiling
// servers: limits, error logging, TLS defaults, and serving until a context ends.
package httpserver
