// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"net/http/httptest"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

// measureBusy measures reads that recur and bursts of events: the cases in which packed objects cost most.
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
	for _, row := range []struct{ name, arg string }{
		{"List of 5,000 pods without a copy", "shared pods"},
		{"List of 500 Nodes without a copy", "shared nodes"},
		{"Get of a ConfigMap of 200 kB", "large"},
		{"Get of a packed custom resource", "app"},
		{"List of 500 Nodes", "nodes"},
		{"List of 20 in 5,000 pods by a label with in", "in"},
		{"pod event, with Owns", "owns"},
		{"pod event, with predicate, map function and index", "watches"},
		{"start with predicate, map function and index, per pod", "start"},
	} {
		more, err := inTurns(row.name, min(b.rounds, 3), compat, upstream, func(lib library) (figures probe.Figures, err error) {
			path, err := b.build("busy", lib)
			if err != nil {
				return nil, err
			}
			args := []string{"-server", server.URL, "-case", row.arg}
			if lib == compat && row.arg == "app" {
				args = append(args, `-options={"DefaultPacked": true}`)
			}
			err = c.run(path, args, func(p process) (err error) {
				figures, err = p.report()
				return err
			})
			return figures, err
		})
		if err != nil {
			return nil, err
		}
		results = append(results, more...)
	}
	return results, nil
}
