// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"time"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

const firstReconcile = "plain manager, until its first reconcile"

// measureStart measures the time that passes, not CPU time: a start mostly waits.
func measureStart(b *bench) ([]result, error) {
	c, err := b.cluster(0)
	if err != nil {
		return nil, err
	}
	return inTurns(firstReconcile, b.rounds, native, upstream, func(lib library) (probe.Figures, error) {
		path, err := b.build("manager", lib)
		if err != nil {
			return nil, err
		}
		figures := probe.Figures{}
		return figures, c.run(path, nil, func(p process) error {
			_, err := p.report()
			figures[probe.Start] = time.Since(p.began).Seconds() * 1e3
			return err
		})
	})
}
