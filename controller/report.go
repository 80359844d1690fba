// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"maps"
	"slices"

	"github.com/wherry-dev/wherry/internal/controller/history"
	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/internal/manager/debugpage"
)

// A report combines everything that the debug page shows about a controller.
type report[request comparable] struct {
	extension.Hinter
	extension.AbsenceChecker
	debugpage.QueueSearcher
	history    *history.Recorder[request]
	controller *controller[request]
}

func (c *controller[request]) report() report[request] {
	return report[request]{Hinter: c.coverage, AbsenceChecker: c, QueueSearcher: c.history, history: c.history, controller: c}
}

// State implements debugpage.Reporter.
func (p report[request]) State() debugpage.Controller {
	p.controller.mu.Lock()
	r := p.controller.current
	p.controller.mu.Unlock()

	state := p.history.State()
	if r == nil {
		state.Workers = 0 // a warm-up may have failed
		return state
	}

	select {
	case <-r.working:
	default:
		state.Workers, state.Unsynced = 0, r.unsyncedSources()
		state.Warm = len(state.Unsynced) == 0
	}
	return state
}

// noteUnsynced records that the run waits for w to sync, until the returned function is called.
func (r *run[request]) noteUnsynced(w watch[request]) (synced func()) {
	name := w.name()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unsynced[w.id] = name

	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.unsynced, w.id)
	}
}

func (r *run[request]) unsyncedSources() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Sorted(maps.Values(r.unsynced))
}
