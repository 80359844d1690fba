// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package review has the code that all webhooks share: reading requests with
// limits, writing responses, and metrics. Programs rarely need it.
package review
