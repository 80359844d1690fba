// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package server runs a real kube-apiserver in this process, with the storage of package storage/file. It needs no etcd and no
// other process, and listens on one port on the loopback interface.
//
//	s, err := server.Start(ctx, server.Options{Storage: file.Memory})
//	if err != nil { ... }
//	defer s.Stop()
//	client, err := kubernetes.NewForConfig(s.Config())
//
// The server has all features of kube-apiserver: admission, RBAC, custom resources, server-side apply and aggregation. Anonymous
// access is disabled. It also runs three controllers of Kubernetes unless they are disabled: they delete terminating namespaces,
// collect garbage, and create default service accounts.
//
// The addresses of Services, pods and nodes are simulated, and the server refuses to connect to them. It reaches a webhook by its
// URL, and an aggregated API by a Service of type ExternalName.
//
// # Version
//
// The version that the server reports is set when a program is linked. The file LDFLAGS in the folder of this module contains the
// flags for that. `make apiserver` and test/envtest also use this file:
//
//	go build -ldflags "$(cat LDFLAGS)" -o apiserver .
//
// Without these flags the server works, but `kubectl version` cannot read its version.
package server
