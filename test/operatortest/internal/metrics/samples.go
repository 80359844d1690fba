// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
)

// samples holds the series of each metric by the metric's name.
type samples map[string]model.Vector

// parseSamples returns the series of the named metrics. The parser gets no other lines, because the
// checks poll 20 times a second, and an operator can have thousands of series of its own.
func parseSamples(text []byte, names ...string) (samples, error) {
	var selected bytes.Buffer
	for line := range bytes.Lines(text) {
		startsLine := func(name string) bool { return bytes.HasPrefix(line, []byte(name)) }
		if slices.ContainsFunc(names, startsLine) {
			selected.Write(line)
		}
	}

	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(&selected)
	if err != nil {
		return nil, fmt.Errorf("parse the metrics: %w", err)
	}

	all := samples{}
	for name, family := range families {
		all[name], err = expfmt.ExtractSamples(&expfmt.DecodeOptions{}, family)
		if err != nil {
			return nil, fmt.Errorf("the metric %s: %w", name, err)
		}
	}
	return all, nil
}

// byController adds up the series of a metric for each value of the label "controller". It leaves
// out a series without that label.
func (s samples) byController(name string) map[string]int {
	sums := map[string]int{}
	for _, sample := range s[name] {
		if controller, found := sample.Metric["controller"]; found {
			sums[string(controller)] += int(sample.Value)
		}
	}
	return sums
}

// sum adds up all series of a metric.
func (s samples) sum(name string) int {
	total := 0
	for _, sample := range s[name] {
		total += int(sample.Value)
	}
	return total
}
