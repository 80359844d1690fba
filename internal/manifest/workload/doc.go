// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package workload finds the operator's container in a project's manifests, and reads its flags.
// The ship command and package operatortest share it, so that they agree on both.
package workload
