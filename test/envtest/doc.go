// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package envtest starts a real Kubernetes API server for a test:
//
//	env := &envtest.Environment{CRDDirectoryPaths: []string{"config/crd"}}
//	cfg, err := env.Start()
//	…
//	defer env.Stop()
//
// # The server
//
// By default, this is the embedded server of this project: a kube-apiserver in one process, which starts in about a second. It keeps its
// data in memory unless ControlPlane.Etcd.DataDir is set, and listens only on loopback addresses. It also deletes terminating namespaces
// and collects garbage. It stops with the test process, even if that is killed.
//
// The program of the server is downloaded from a published release with the same source, or from WHERRY_PREBUILT. Otherwise it is
// compiled, which takes minutes. `go run …/test/envtest/build` does this before the tests. See package program for details.
//
// ControlPlane.GetAPIServer().Configure() changes the flags of kube-apiserver. The defaults are the same as in controller-runtime: RBAC
// is enabled, and pods need no service account.
//
// # A real etcd and kube-apiserver
//
// They are used instead if they are configured and exist. The settings are, in the order of their priority: the fields Path, the
// variables TEST_ASSET_ETCD and TEST_ASSET_KUBE_APISERVER, the folder in KUBEBUILDER_ASSETS, and BinaryAssetsDirectory. If they are
// configured but do not exist, the embedded server is used, and the log contains a message. They are not downloaded. If WHERRY_APISERVER
// contains the program of the embedded server, that is used in any case. etcd must have version 3.5 or later. On systems other than
// Linux, etcd and kube-apiserver continue to run if the test process is killed.
//
// # Between tests
//
// All tests of a suite can use the same environment. Call Environment.Snapshot after Start, and Environment.Restore after each test. This
// restores all objects in milliseconds.
//
// # Variables
//
//   - USE_EXISTING_CLUSTER=true: start no server, and use the cluster of the kubeconfig
//   - KUBEBUILDER_CONTROLPLANE_START_TIMEOUT, KUBEBUILDER_CONTROLPLANE_STOP_TIMEOUT: time limits, 20 s by default
//   - KUBEBUILDER_ATTACH_CONTROL_PLANE_OUTPUT=true: print the output of the server
//   - KUBEBUILDER_ASSETS, TEST_ASSET_…, WHERRY_APISERVER, WHERRY_PREBUILT: see above
package envtest
