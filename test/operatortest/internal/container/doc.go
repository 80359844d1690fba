// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package container turns the operator's container into the arguments and environment of a local
// process. It stands in for the kubelet by expanding references and simulating the downward API.
package container
