// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package metrics reads the state of an operator's controllers from its Prometheus metrics.
package metrics
