// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package stock finds the servers for make test-stock: unmodified ("stock") kube-apiserver binaries
// with their etcd and kubectl.
//
// WHERRY_STOCK names the directories with those programs, separated as in PATH. If it is unset, the
// tested versions are installed from conda-forge, and one of them must run on etcd 3.6 or later.
// From Kubernetes 1.34 on, an etcd that is too old for streaming lists is replaced by one built from
// source.
//
// The working directory must be the repository's directory test.
package stock
