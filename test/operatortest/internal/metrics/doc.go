// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package metrics reads what an operator's Prometheus metrics say about its controllers.
package metrics
