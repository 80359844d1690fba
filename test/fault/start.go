// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// A restarted controller has work to do even while its queue is empty, because its sources are about
// to queue the existing objects. This file keeps a step from ending before they have.

// maxRestart limits the wait, since a step may have taken away something that a source needs, and
// only a later step may bring that back.
const maxRestart = 10 * time.Second

// recordStarts updates which controllers the current process waits for. One that has never started in
// this run doesn't count, because it may be waiting for a step, such as one that installs a CRD. One
// that fails to start remains awaited after it has left the debug page, while its manager exits.
func (r *run) recordStarts(a activity) {
	isRestart := r.process.number > 1
	for _, name := range a.starting {
		if isRestart && r.hasStarted[name] {
			r.process.awaited[name] = true
		}
	}
	for _, name := range a.started {
		r.hasStarted[name] = true
		delete(r.process.awaited, name)
	}
}

// pendingRestart describes the controllers that p still waits for, or returns "" if there are none.
func (p *process) pendingRestart() string {
	if len(p.awaited) == 0 || time.Since(p.started) > maxRestart {
		return ""
	}
	names := strings.Join(slices.Sorted(maps.Keys(p.awaited)), ", ")
	return fmt.Sprintf("the sources of these controllers have not synced since the restart: %s", names)
}
