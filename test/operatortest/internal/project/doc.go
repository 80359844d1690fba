// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package project reads an operator's project: its manifests, its prerequisites, the operator's pod
// and its main package.
//
// It runs make, kustomize and the go command, and needs no cluster.
package project
