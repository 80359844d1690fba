// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import "github.com/wherry-dev/wherry/test/bench/internal/probe"

// busyTable measures repeated reads and bursts of events. Wherry's cache saves memory by storing
// objects packed, as encoded bytes, and this table shows what decoding them costs a busy operator.
var busyTable = replayedTable{
	newReplay: newReplay,
	units:     []probe.Unit{probe.Call, probe.Allocated},
	cases: []replayedCase{
		{flag: "shared pods", title: "List of 5,000 pods without a copy"},
		{flag: "shared nodes", title: "List of 500 Nodes without a copy"},
		{flag: "large", title: "repeated Get of a ConfigMap of 200 kB"},
		{flag: "app", title: "repeated Get of a packed custom resource"},
		{flag: "nodes", title: "List of 500 Nodes"},
		{flag: "in", title: "List of 20 in 5,000 pods by a label with in"},
		{flag: "owns", title: "pod event, with Owns"},
		{flag: "watches", title: "pod event, with predicate, map function and index"},
		{flag: "start", title: "start with predicate, map function and index, per pod"},
	},
}

// appEventsTable measures bursts of events for a custom resource, which the server sends as JSON
// instead of protobuf.
var appEventsTable = replayedTable{
	newReplay: newAppReplay,
	units:     busyTable.units,
	cases: []replayedCase{
		{flag: "app events", title: "custom resource event, with predicate", remedy: notPacked},
		{flag: "unstructured events", title: "unstructured event, with predicate", remedy: notPacked},
	},
}
