// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"

	"github.com/wherry-dev/wherry/test/bench/internal/probe"
)

// targets has the highest ratios that Wherry should have at the default size, by the name of the result.
var targets = map[string]probe.Figures{
	"hand-written: restart":                             {probe.Heap: 0.40, probe.Peak: 0.50, probe.CPU: 0.80},
	"new project: create":                               {probe.AllAllocated: 1.3, probe.CPU: 1},
	"new project: restart":                              {probe.Heap: 0.38, probe.AllAllocated: 1.3, probe.CPU: 1},
	"new project: churn":                                {probe.AllAllocated: 1.3, probe.CPU: 1, probe.Reconciles: 1},
	"Apply with SkipUnchangedWrites: restart":           {probe.Requests: 0.15, probe.ServerCPU: 0.35},
	"Apply with SkipUnchangedWrites: churn":             {probe.Requests: 0.30},
	"pod":                                               {probe.PerObject: 0.20, probe.Fill: 1},
	"hand-written with DefaultPacked: restart":          {probe.Heap: 0.25},
	"List of 5,000 pods without a copy":                 {probe.Call: 1.2},
	"List of 500 Nodes without a copy":                  {probe.Call: 1.5},
	"Get of a ConfigMap of 200 kB":                      {probe.Call: 1.5},
	"Get of a packed custom resource":                   {probe.Call: 1.5},
	"List of 500 Nodes":                                 {probe.Call: 1.5},
	"List of 20 in 5,000 pods by a label with in":       {probe.Call: 1.5},
	"pod event, with Owns":                              {probe.Call: 1.3},
	"pod event, with predicate, map function and index": {probe.Call: 1.5},
	"plain manager":                                     {probe.Size: 0.68},
	firstReconcile:                                      {probe.Start: 0.20},
}

// maxGrowth is the target of each figure for ten times the resources.
const maxGrowth = 12

// verdict returns the target and whether it is reached, or "" without one.
func (r result) verdict() string {
	target := targets[r.Name][r.Unit]
	if r.Row == "growth" && r.Unit != probe.ServerCPU {
		target = maxGrowth
	}
	switch {
	case target == 0:
		return ""
	case r.Ratio <= target:
		return fmt.Sprintf("%.2f hit", target)
	}
	return fmt.Sprintf("%.2f MISS", target)
}
