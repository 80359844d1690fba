// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"

	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

// captions describes what each table measures, keyed by table name. Captions quote no results, so
// that they remain true after the next run, and have no links, because pages in two folders show them.
var captions = map[string]string{
	"operator": "Each of 1,500 custom resources owns a Deployment, a Service and a ConfigMap, reads a Secret, " +
		"and counts its two pods. A row names the operator's code and the phase of its run.",

	"cache": "The memory and the CPU time for each object, in each way to store it. " +
		"`Get` reads all objects in turn, so packed ones must be decoded. The Lists are repeated, so custom resources stay decoded for them.",

	"service": "A program that caches 3,000 pods, without a manager.",

	"busy cache": "The cost of one call or event among many. " +
		"A repeated `Get` reads the same object each time, so that object stays decoded.",

	"hard cases": "The cost of one call or event in programs that are unlike the operator above, and the heap while they are busy. " +
		"*Not packed* is the same program with the kind stored decoded.",

	"garbage collector": "Go collects garbage more often on a small heap. " +
		"With `GOGC=400`, Wherry gives up some of the saved memory for CPU time. controller-runtime has Go's default in all rows. " +
		"Each case is measured in turns with `GOGC=400`, so compare these rows only with each other, and not with *Cache* or *Busy cache*.",

	"few resources": "The operator of the first table, at a restart in a small cluster.",

	"binary size": "Stripped binaries. client-go's scheme links all API groups, and every program on compat contains it. " +
		"That scheme is what makes Wherry's larger binaries so large, whereas the new project protects its metrics without it.",

	"start": "The time that passes after the process starts, including its waits.",

	"Secrets": "A cache of large Secrets. The second row is what a new project keeps, which does not cache their contents.",

	"admission": "Two whole requests for a small pod, one to a defaulter and one to a validator. " +
		"The time includes HTTPS and the client, which are the same for both libraries.",

	"defaulter": "Only the handler of a defaulter that changes one field. " +
		"Unlike the table *Admission*, it has a custom resource, no connection and no validator.",

	"build": "Compiling a plain manager with an empty build cache.",

	"growth": "Here Wherry is compared with itself, at a tenth of the resources.",
}

const bundleCaption = "An operator with many large children copies one ConfigMap into each namespace, and then updates all copies. " +
	"Wherry runs `children.Apply`, and controller-runtime hand-written code. " +
	"Both have a new project's `GOMEMLIMIT` of 128 MB, and run once."

var dayCaption = fmt.Sprintf("In a day of virtual time, the Deployments of %d resources get a new status every %.0f minutes. "+
	"The requests leave out the renewals of watches, which both libraries make.", workload.DayApps, workload.DayInterval.Minutes())

// rowCaptions introduces rows whose columns differ from the rest of their table, keyed by row name.
// Adjacent rows with the same caption share their columns.
var rowCaptions = map[string]string{
	dayRow:            dayCaption,
	peaksRow:          peaksCaption,
	bundleRow:         bundleCaption,
	bundleSettingsRow: bundleCaption,
}
