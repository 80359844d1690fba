// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package review is machinery of webhooks, which programs rarely need. It reads
// requests with limits, writes responses, and has the metrics.
package review
