// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package workload

// These constants are shared by programs/busy and the server that replays objects to it.
const (
	// Burst is the number of pod events that the server sends at once when it receives a request for
	// BurstPath.
	Burst     = 6000
	BurstPath = "/burst"
	// AppBurst is the number of events in a burst of Apps. It is smaller because these events take
	// longer to handle.
	AppBurst = 1500
	// LastOwner is the name whose reconcile signals the end of a burst. In a burst of pods, it is a
	// ReplicaSet that owns only the last pod. In a burst of Apps, it is the last App.
	LastOwner = "last"
	// Group is a label with numeric values, each shared by ten pods.
	Group = "group"
	// Large is the name of the large ConfigMap in the default namespace.
	Large = "large"
)
