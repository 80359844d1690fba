// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatorlog

import (
	"slices"

	"github.com/wherry-dev/wherry/internal/testcontract"
)

// A Loop is a log message in which Wherry reports that an object is being reconciled over and over,
// with the reason and a suggested fix.
type Loop struct {
	Object, Reason, Remedy string
}

// Loops returns the loops that the process has logged, oldest first.
func (p *Process) Loops() []Loop {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.loops)
}

// noteLoop records the loop reported in e, if any.
func (p *Process) noteLoop(e *entry) {
	if !e.contains(testcontract.ReconcileLoop) {
		return
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	p.loops = append(p.loops, Loop{
		Object: e.field(testcontract.ObjectKey),
		Reason: e.field(testcontract.ReasonKey),
		Remedy: e.field(testcontract.RemedyKey),
	})
}
