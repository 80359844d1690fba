// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package facade answers the few etcd requests that kube-apiserver sends directly instead of through its storage interface: the
// NodePort allocator reads and writes a key, componentstatuses reads a key, and the storage metrics read a status. It is a gRPC
// server on an in-memory connection and uses the same store as everything else, so it needs no port.
//
// All other requests are refused and recorded (see Unexpected), and then a test fails. So if a new version of Kubernetes sends more
// requests to etcd, that test finds it.
package facade
