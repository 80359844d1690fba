// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"maps"
	"slices"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/wherry-dev/wherry/internal/manager/debugpage"
)

// loopGauge collects the metric wherry_looping_objects. It queries the running controllers at each
// scrape, because no event marks the end of a loop: the object simply stops being reconciled.
type loopGauge struct {
	desc *prometheus.Desc

	mu      sync.Mutex
	running map[debugpage.Reporter]bool // the history recorders of the running controllers
}

func newLoopGauge() *loopGauge {
	const help = "Objects that are being reconciled in a loop, by controller."
	return &loopGauge{
		desc:    prometheus.NewDesc("wherry_looping_objects", help, []string{"controller"}, nil),
		running: map[debugpage.Reporter]bool{},
	}
}

func (g *loopGauge) add(reporter debugpage.Reporter) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.running[reporter] = true
}

func (g *loopGauge) remove(reporter debugpage.Reporter) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.running, reporter)
}

// Describe implements prometheus.Collector.
func (g *loopGauge) Describe(descs chan<- *prometheus.Desc) { descs <- g.desc }

// Collect implements prometheus.Collector. Controllers with the same name, such as those of several
// shards, share a series.
func (g *loopGauge) Collect(series chan<- prometheus.Metric) {
	g.mu.Lock()
	running := slices.Collect(maps.Keys(g.running))
	g.mu.Unlock()

	byName := map[string]int{}
	for _, reporter := range running {
		state := reporter.State()
		byName[state.Name] += loopingObjects(state)
	}

	for name, n := range byName {
		series <- prometheus.MustNewConstMetric(g.desc, prometheus.GaugeValue, float64(n), name)
	}
}

func loopingObjects(state debugpage.Controller) (n int) {
	for _, obj := range state.Objects {
		if obj.Loop != "" {
			n++
		}
	}
	return n
}
