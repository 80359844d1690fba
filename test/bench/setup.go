// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

var processorName = regexp.MustCompile(`(?m)^model name\s*: (.+)$`)

// currentSetup describes the Go version and this machine. Under go run, the measured programs are
// built with the same Go version as the benchmark.
func currentSetup() string {
	cpuinfo, _ := os.ReadFile("/proc/cpuinfo") // without it, the processor has no name
	return describeSetup(runtime.Version(), runtime.GOMAXPROCS(0), string(cpuinfo))
}

// describeSetup returns a description such as "Go 1.27.1 on 2 cores (Some CPU)".
func describeSetup(goVersion string, cores int, cpuinfo string) string {
	text := fmt.Sprintf("Go %s on %d cores", strings.TrimPrefix(goVersion, "go"), cores)
	if name := processorName.FindStringSubmatch(cpuinfo); name != nil {
		text += " (" + strings.TrimSpace(name[1]) + ")"
	}
	return text
}

// measuredWith returns a paragraph that lists the setups recorded in results, if any.
func measuredWith(results []result) string {
	var setups []string
	for _, r := range results {
		if r.Setup != "" && !slices.Contains(setups, r.Setup) {
			setups = append(setups, r.Setup)
		}
	}
	if len(setups) == 0 {
		return ""
	}
	return "\nMeasured with " + strings.Join(setups, ", and in part with ") + ".\n"
}
