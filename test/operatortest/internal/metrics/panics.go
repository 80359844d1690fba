// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"slices"
	"strings"

	"github.com/prometheus/common/model"
)

// Panics counts the panics of one process.
type Panics struct {
	Reconcilers int
	Webhooks    int // in admission webhooks

	// Elsewhere is true if a predicate, an event handler or a converter has panicked. The other fields
	// are counts so that they can be compared with the number of panics in the log. That would not
	// work here, because the log omits repeats of these panics.
	Elsewhere bool
}

// Max returns the field-by-field maximum of p and other.
func (p Panics) Max(other Panics) Panics {
	return Panics{
		Reconcilers: max(p.Reconcilers, other.Reconcilers),
		Webhooks:    max(p.Webhooks, other.Webhooks),
		Elsewhere:   p.Elsewhere || other.Elsewhere,
	}
}

// Covers reports whether p includes all the panics in other.
func (p Panics) Covers(other Panics) bool { return p.Max(other) == p }

func panicsIn(all samples) Panics {
	isPanic := func(sample *model.Sample) bool {
		return sample.Value > 0 && strings.HasSuffix(string(sample.Metric["fault"]), "_panic")
	}
	return Panics{
		Reconcilers: all.sum(reconcilerPanics),
		Webhooks:    all.sum(webhookPanics),
		Elsewhere:   all.sum(converterPanics) > 0 || slices.ContainsFunc(all[containedFaults], isPanic),
	}
}
