// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package local lets an API server call the webhooks of a process that runs
// outside the cluster, for example during development. It needs neither a
// Service nor a certificate from the cluster. When the process stops, it
// restores the conversions of CRDs, and deletes its webhook configurations,
// even those that existed before it overwrote them.
package local
