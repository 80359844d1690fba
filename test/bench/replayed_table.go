// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"net/http/httptest"
	"slices"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

// A replayedTable is a table of results that come from running programs/busy against a replay, a
// fake API server that sends prepared lists and events.
type replayedTable struct {
	newReplay func(*cluster) (*replay, error)
	units     []probe.Unit // the columns
	cases     []replayedCase
}

// A replayedCase is a line of a replayedTable.
type replayedCase struct {
	flag   string // the value of -case for programs/busy
	title  string
	remedy *remedy // adds a second line, if it is set
}

// A remedy is a setting with which a user could tune Wherry for a case. The case is measured again
// with that setting, while controller-runtime keeps its defaults.
type remedy struct {
	title     string
	args, env []string
}

// measure returns the results of all lines.
func (t replayedTable) measure(b *bench) (results []result, err error) {
	c, err := b.cluster(b.resources)
	if err != nil {
		return nil, err
	}
	objects, err := t.newReplay(c)
	if err != nil {
		return nil, err
	}
	server := httptest.NewServer(objects)
	defer server.Close()

	for _, line := range t.cases {
		more, err := line.measure(b, c, server.URL)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", line.title, err)
		}
		results = append(results, more...)
	}
	return slices.DeleteFunc(results, func(r result) bool { return !slices.Contains(t.units, r.Unit) }), nil
}

// measure runs the case on Wherry, on controller-runtime and, if there is a remedy, on Wherry with
// that remedy, taking turns. Both Wherry results are compared with the same controller-runtime
// runs.
func (line replayedCase) measure(b *bench, c *cluster, server string) ([]result, error) {
	args := []string{"-server", server, "-case", line.flag}
	ours, theirs := &program{name: "busy", lib: compat, args: args}, &program{name: "busy", lib: upstream, args: args}

	if line.remedy == nil {
		if err := runInTurns(b, c, ours, theirs); err != nil {
			return nil, err
		}
		return compare(line.title, ours.runs, theirs.runs), nil
	}

	tuned := &program{name: "busy", lib: compat, args: slices.Concat(ours.args, line.remedy.args), env: line.remedy.env}
	if err := runInTurns(b, c, ours, theirs, tuned); err != nil {
		return nil, err
	}
	return slices.Concat(
		compare(line.title, ours.runs, theirs.runs),
		compare(line.title+": "+line.remedy.title, tuned.runs, theirs.runs),
	), nil
}
