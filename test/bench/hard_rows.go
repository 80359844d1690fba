// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import "github.com/wherry-dev/wherry/test/bench/internal/probe"

// fewerCollections is the garbage collector setting suggested by "Tuning" in docs/production.md.
const fewerCollections = "GOGC=400"

var (
	notPacked    = &remedy{title: "not packed", args: []string{`-options={"DefaultPacked": false}`}}
	collectsLess = &remedy{title: fewerCollections, env: []string{fewerCollections}}
)

// hardTable measures the uses of the cache in which Wherry's cost differs most from
// controller-runtime's. Wherry can store objects packed, as encoded bytes, so many cases get a
// second line that shows the cost without packing.
var hardTable = replayedTable{
	newReplay: newHardReplay,
	units:     []probe.Unit{probe.Heap, probe.Call, probe.Allocated},
	cases: []replayedCase{
		{flag: "first list", title: "first List of 300 ConfigMaps of 200 kB", remedy: notPacked},
		{flag: "list dashboards", title: "repeated List of them", remedy: notPacked},
		{flag: "get dashboards", title: "Get of each of them in turn", remedy: notPacked},
		{flag: "lister", title: "repeated search by a client-go lister, 10 in 5,000 pods", remedy: notPacked},
		{flag: "two indexes", title: "List of 1 in 5,000 pods by two field indexes", remedy: notPacked},
		{flag: "scrape", title: "scrape, with custom resources in 60 namespaces"},
		{flag: "debug page", title: "pod event, with Owns and the debug page"},
		{flag: "label", title: "List of 10 in 5,000 pods by a label"},
	},
}

// lateHandlerTable shows what it costs to pack CRDs when a handler is added after the cache has
// synced, so that all of them must be decoded for it.
var lateHandlerTable = replayedTable{
	newReplay: newCRDReplay,
	units:     hardTable.units,
	cases: []replayedCase{
		{flag: "late handler", title: "handler that is added later, and gets about 300 CRDs", remedy: notPacked},
	},
}

// fieldAndLabelTable covers a List in which each of two indexes matches many pods, but few pods
// match both.
var fieldAndLabelTable = replayedTable{
	newReplay: newMarkedReplay,
	units:     hardTable.units,
	cases: []replayedCase{
		{flag: "first by field and label", title: "first List of 10 in 5,000 pods by a field index and HasLabels"},
		{flag: "field and label", title: "that List after each garbage collection"},
	},
}

// collectorTable shows how much of Wherry's time goes to Go's garbage collector, which runs more
// often on a small heap.
var collectorTable = replayedTable{
	newReplay: newReplay,
	units:     []probe.Unit{probe.Peak, probe.Call},
	cases: []replayedCase{
		{flag: "watches", title: "pod event, with predicate, map function and index", remedy: collectsLess},
		{flag: "get pods", title: "Get of each of 5,000 pods in turn", remedy: collectsLess},
		{flag: "list pods", title: "List of 5,000 pods", remedy: collectsLess},
	},
}
