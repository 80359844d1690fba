// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"net/http/httptest"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

// busyCases are the lines of the table "Busy cache".
var busyCases = []struct {
	flag         string // the value of -case for programs/busy
	title        string
	packAllKinds bool // Wherry runs with DefaultPacked
}{
	{flag: "shared pods", title: "List of 5,000 pods without a copy"},
	{flag: "shared nodes", title: "List of 500 Nodes without a copy"},
	{flag: "large", title: "repeated Get of a ConfigMap of 200 kB"},
	{flag: "app", title: "repeated Get of a packed custom resource", packAllKinds: true},
	{flag: "nodes", title: "List of 500 Nodes"},
	{flag: "in", title: "List of 20 in 5,000 pods by a label with in"},
	{flag: "owns", title: "pod event, with Owns"},
	{flag: "watches", title: "pod event, with predicate, map function and index"},
	{flag: "start", title: "start with predicate, map function and index, per pod"},
}

// measureBusy measures repeated reads and bursts of events. They show what it costs a busy
// operator that Wherry packs cached objects, which means that it stores them as encoded bytes.
func measureBusy(b *bench) (results []result, err error) {
	c, err := b.cluster(b.resources)
	if err != nil {
		return nil, err
	}
	objects, err := newReplay(c)
	if err != nil {
		return nil, err
	}
	server := httptest.NewServer(objects)
	defer server.Close()

	for _, busy := range busyCases {
		measure := func(lib library) (probe.Figures, error) {
			args := []string{"-server", server.URL, "-case", busy.flag}
			if lib == compat && busy.packAllKinds {
				args = append(args, `-options={"DefaultPacked": true}`)
			}
			return b.measureProgram(c, "busy", lib, args...)
		}
		more, err := inTurns(busy.title, min(b.rounds, 3), compat, upstream, measure)
		if err != nil {
			return nil, err
		}
		results = append(results, more...)
	}
	return results, nil
}
