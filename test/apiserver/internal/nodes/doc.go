// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Package nodes simulates nodes: it does what the kubelet of each Node would report to the API server, and runs no
// container. Pods that the scheduler puts on a node get an address, become Running and Ready, complete if a Job owns
// them, and go away when they are deleted. They wait for the Secrets, ConfigMaps and claims that they need.
//
// The annotation wherry.dev/simulate on a pod or node asks for misbehaviour. docs/simulated-cluster.md has the table of its values.
package nodes
