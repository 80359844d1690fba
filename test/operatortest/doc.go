// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package operatortest tests a project that wherry new wrote as it ships.
//
// Start applies what make render prints to the embedded cluster. It builds ./cmd and runs it as a local process, with the
// arguments, variables and service account of the container "manager" in a Deployment or else a DaemonSet. Only its addresses differ,
// and its metrics need no authorization. The API server reaches its webhooks by their Service, and checks their certificate.
// Volumes are not mounted.
//
// One run lists all markers and all lines for the scheme that the operator lacks, ready to paste. See [Main].
//
// What the operator expects in a cluster, such as the CRDs of others, goes into test/prerequisites.
// As with kubectl apply, the files there end in .yaml, .yml or .json, and subdirectories are not
// read. They may have lists, and the output of kubectl get. The default namespace is "default".
// As with kubectl, the status of most kinds is not installed: write it in the test.
//
// An object loses what ties it to another cluster: UIDs, references to owners of kinds that this
// cluster has, the name of a missing node or volume, and the addresses and node ports of a Service
// if this cluster rejects them. Except for the UIDs, the log names each such change.
// It also warns of a PVC whose StorageClass is missing, or has a provisioner that does not run here.
//
// With go test -cover, the operator is built with coverage of the project's own packages. It writes
// its counters into the directory of the flag -test.gocoverdir, where go tool covdata reads them.
// A project's make coverage does all that.
package operatortest
