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

// samples maps each metric's name to its series.
type samples map[string]model.Vector

// parseSamples returns the series of the named metrics. It filters the lines before parsing them,
// because the checks poll 20 times a second and an operator can have thousands of its own series.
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

// byController sums a metric's series by their "controller" label, skipping series without it.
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
