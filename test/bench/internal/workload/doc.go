// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package workload defines the custom resource for the benchmark's operator, and generates the
// objects in its cluster.
package workload
