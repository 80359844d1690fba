// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package patterns contains a small reconciler for each row of the table in docs/patterns.md. Copy
// the one that you need:
//
//   - backup.go runs Jobs on a schedule, and job.go builds them.
//   - token.go rotates a token in a Secret.
//   - restart.go is a workflow in phases, which also uses job.go.
//   - agent.go runs on every node.
//   - gateway.go builds one table from many objects, and route.go writes their status.
//   - secrets.go copies Secrets into all namespaces, and othersecrets.go reads those that are not
//     cached.
//   - remote.go manages children in another cluster, using the clients in spokes.go.
//   - account.go manages something inside a server that the operator runs, here with instance.go.
//     accountclient.go talks to that server.
//   - broker.go runs several members on volumes of their own, and brokerchildren.go builds them.
//
// The tests are in test/integration/patterns.
package patterns
