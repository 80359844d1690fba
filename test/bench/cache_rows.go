// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import "github.com/wherry-dev/wherry/test/bench/internal/probe"

// measureCache measures each way to store objects.
func measureCache(b *bench) (results []result, err error) {
	c, err := b.untouchedCluster()
	if err != nil {
		return nil, err
	}
	type side struct {
		lib  library
		args []string
	}
	read := func(s side) (figures probe.Figures, err error) {
		path, err := b.build("reads", s.lib)
		if err != nil {
			return nil, err
		}
		err = c.run(path, s.args, func(p process) (err error) {
			figures, err = p.report()
			return err
		})
		return figures, err
	}
	for _, way := range []struct {
		name         string
		rounds       int
		ours, theirs []string
	}{
		{"pod", leastPairs, nil, nil},
		{"pod, both without managedFields", 3, []string{"-strip"}, []string{"-strip"}},
		{"pod, not packed", 3, []string{`-options={"DefaultPacked": false}`}, nil},
		{"custom resource", 3, []string{"-apps"}, []string{"-apps"}},
		{"custom resource, not packed", 3, []string{"-apps", `-options={"DefaultPacked": false}`}, []string{"-apps"}},
	} {
		more, err := inTurns(way.name, min(b.rounds, way.rounds), side{compat, way.ours}, side{upstream, way.theirs}, read)
		if err != nil {
			return nil, err
		}
		results = append(results, more...)
	}
	return results, nil
}
