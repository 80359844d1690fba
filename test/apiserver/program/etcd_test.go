// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build etcd

package program_test

import (
	"slices"
	"testing"
	"time"
)

const startRounds = 5

// BenchmarkStartAgainstEtcd compares the medians of alternating starts with those of kube-apiserver and etcd in one process.
func BenchmarkStartAgainstEtcd(b *testing.B) {
	variants := map[string][]string{
		"etcd": {"--storage", "memory", "--stock", "--etcd", "--without", "all"},
		"ours": {"--storage", "durable"},
	}
	all := map[string][]figures{}
	for range startRounds {
		for name, args := range variants {
			if name == "ours" {
				args = append(slices.Clone(args), "--data-dir", b.TempDir())
			}
			begun := time.Now()
			p := start(b, args...)
			f := measure(b, p.cmd.Process.Pid)
			f.ready = time.Since(begun)
			all[name] = append(all[name], f)
			p.stop(b)
		}
	}
	medians := map[string]figures{}
	for name, list := range all {
		m := figures{
			ready: median(list, func(f figures) time.Duration { return f.ready }),
			cpu:   median(list, func(f figures) time.Duration { return f.cpu }),
			rss:   median(list, func(f figures) int { return f.rss }),
		}
		medians[name] = m
		b.Logf("%s: ready %v, CPU %v, RSS %d MiB (medians of %d)", name, m.ready.Round(time.Millisecond), m.cpu, m.rss>>10, startRounds)
	}
	ours, etcd := medians["ours"], medians["etcd"]
	b.ReportMetric(ours.ready.Seconds()/etcd.ready.Seconds(), "ready/etcd")
	b.ReportMetric(ours.cpu.Seconds()/etcd.cpu.Seconds(), "CPU/etcd")
	b.ReportMetric(float64(ours.rss)/float64(etcd.rss), "RSS/etcd")
}
