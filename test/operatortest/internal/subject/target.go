// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package subject

import (
	"fmt"
	"time"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/operatortest/internal/written"
)

// Target is an operator under test, and the object to check it with.
type Target struct {
	// Running is the operator with its cluster.
	Running Operator
	// Writes records the operator's requests to create or change objects.
	Writes *written.Log
	// Client has all permissions. Because the checks delete objects, it must never reach any cluster
	// but Running's.
	Client client.Client
	// StartedAt is when the operator first became ready.
	StartedAt time.Time
	// WaitTimeout limits each wait. Zero means the default of package rehearsal.
	WaitTimeout time.Duration

	// Object identifies the sample.
	Object written.Key
	// Except holds the check's except arguments: the fields or kinds that the test wants left out.
	Except []string
	// Created lists the objects that the test has created. Only CheckUpgrade needs it.
	Created []written.Key
}

// Report collects the warnings and notes of a check. A failure is returned as an error instead.
type Report struct {
	// Warnings describe a likely mistake, or explain why the check is incomplete. Each is a phrase
	// that follows the object's name, such as "is not ready".
	Warnings []string
	// Notes are details for the test's log.
	Notes []string
	// Rejected counts the variants that CheckSpecs could not try because the API server rejected them.
	// Each has a note that begins with RejectedPrefix.
	Rejected int
	// BeyondLimit counts the variants that CheckSpecs skipped because of its limit.
	BeyondLimit int
}

func (r *Report) Warnf(format string, args ...any) {
	r.Warnings = append(r.Warnings, fmt.Sprintf(format, args...))
}

func (r *Report) Notef(format string, args ...any) {
	r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
}
