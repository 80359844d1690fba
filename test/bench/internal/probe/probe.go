// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package probe

import (
	"encoding/json"
	"fmt"
	"os"
	"runtime"
	"strings"
	"syscall"
	"time"
)

// A Unit identifies what a figure measures, and serves as its column heading.
type Unit string

// The units. Call times are the process's CPU time, including garbage collection.
const (
	Heap      Unit = "live heap, MB"
	Peak      Unit = "peak memory, MB"
	CPU       Unit = "CPU, s"
	ServerCPU Unit = "server's CPU, s"
	Requests  Unit = "requests"
	PerObject Unit = "heap, kB"
	Fill      Unit = "fill, µs"
	Get       Unit = "Get, µs"
	List      Unit = "List, µs"
	ByLabel   Unit = "List by label, µs"
	Size      Unit = "size, MB"
	Start     Unit = "time, ms"
	Call      Unit = "CPU, µs"
	Allocated Unit = "allocated, kB"

	AllAllocated Unit = "allocated, MB"
	Reconciles   Unit = "reconciles"
)

// Units lists all units in column order.
var Units = []Unit{
	Heap, Peak, AllAllocated, CPU, ServerCPU, Requests, Reconciles,
	PerObject, Fill, Get, List, ByLabel, Size, Start, Call, Allocated,
}

// Figures is the result of one measurement.
type Figures map[Unit]float64

// Report writes the figures to standard output, where the benchmark reads them.
func (f Figures) Report() error { return json.NewEncoder(os.Stdout).Encode(f) }

// CPUTime returns the CPU time that this process has used so far.
func CPUTime() time.Duration {
	var use syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &use); err != nil {
		panic(err) // RUSAGE_SELF cannot fail
	}
	return time.Duration(use.Utime.Nano() + use.Stime.Nano())
}

// Each calls do n times, and returns the CPU time of one call in microseconds.
func Each(n int, do func(i int) error) (float64, error) {
	runtime.GC()
	start := CPUTime()
	for i := range n {
		if err := do(i); err != nil {
			return 0, err
		}
	}
	return float64((CPUTime() - start).Microseconds()) / float64(n), nil
}

// Cost calls do n times, and returns the CPU time and the allocated memory of one call.
func Cost(n int, do func(i int) error) (Figures, error) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	cpu, err := Each(n, do)
	runtime.ReadMemStats(&after)
	bytesPerCall := float64(after.TotalAlloc-before.TotalAlloc) / float64(n)
	return Figures{Call: cpu, Allocated: bytesPerCall / 1e3}, err
}

// LiveHeap runs the garbage collector and returns the number of heap bytes still in use.
func LiveHeap() float64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // pools keep their content for one collection
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}

// PeakMemory returns the peak resident set size in bytes. It avoids getrusage(2), whose value would
// include the parent's memory from before the exec.
func PeakMemory() (float64, error) {
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return 0, fmt.Errorf("measuring peak memory needs Linux: %w", err)
	}
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	var kB float64
	_, err = fmt.Sscan(rest, &kB)
	return kB * 1024, err
}

// Setter returns a flag.Func callback that decodes JSON into options. This lets a program that
// compiles against both libraries set options that exist in only one.
func Setter[T any](options *T) func(string) error {
	return func(text string) error {
		d := json.NewDecoder(strings.NewReader(text))
		d.DisallowUnknownFields()
		return d.Decode(options)
	}
}
