// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package container turns the operator's container into the arguments and variables of a local
// process. It stands in for the kubelet: it expands references, and simulates the downward API.
package container
