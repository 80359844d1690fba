// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package workload has the custom resource of the benchmark's operator, and generates the objects
// of its cluster.
package workload
