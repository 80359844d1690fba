// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package review reads the requests of webhooks within limits, writes their responses, and records
// their metrics.
package review
