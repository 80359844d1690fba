// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package workload

// These constants are shared by programs/busy and the server that replays objects to it.
const (
	// Burst is the number of pod events that a request to BurstPath releases.
	Burst     = 6000
	BurstPath = "/burst"
	// AppBurst is the number of events in a burst of Apps, which take longer.
	AppBurst = 1500
	// LastOwner is the ReplicaSet of the last pod in the burst, and of no other. In a burst of Apps,
	// it is the name of the last App.
	LastOwner = "last"
	// Group is a label that ten pods share. Its values are numbers.
	Group = "group"
	// Large is the name of the large ConfigMap, in the namespace default.
	Large = "large"
)
