// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatorlog

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/operatortest/internal/metrics"
)

// The counters decide whether there was a panic. Its line adds the place if it arrives in time, and
// never counts as a second panic.
func TestCountedPanicIsRecordedOnce(t *testing.T) {
	for name, tc := range map[string]struct {
		cause     func(*testing.T, logr.Logger)
		counts    metrics.Panics
		lineAfter time.Duration
		wantPlace bool
	}{
		"reconciler":           {cause: panicInReconciler, counts: metrics.Panics{Reconcilers: 1}, lineAfter: time.Second, wantPlace: true},
		"reconciler, too late": {cause: panicInReconciler, counts: metrics.Panics{Reconcilers: 1}, lineAfter: time.Minute},
		"webhook":              {cause: panicInWebhook, counts: metrics.Panics{Webhooks: 1}, lineAfter: time.Second, wantPlace: true},
		"webhook, too late":    {cause: panicInWebhook, counts: metrics.Panics{Webhooks: 1}, lineAfter: time.Minute},
	} {
		var line bytes.Buffer
		tc.cause(t, jsonLogger(&line))

		synctest.Test(t, func(t *testing.T) {
			log := newLog(t, Options{})
			output := log.NewProcess()
			time.AfterFunc(tc.lineAfter, func() { _, _ = line.WriteTo(output) })

			output.NoteCounts(tc.counts)
			first := log.LatestPanic()
			time.Sleep(time.Hour)
			output.NoteCounts(tc.counts)

			if first == nil {
				t.Fatalf("%s: got no panic, want one", name)
			}
			expect.Equal(t, name+": has a place", first.Place != "", tc.wantPlace)
			expect.Equal(t, name+": is still the latest", log.LatestPanic() == first, true)
		})
	}
}

// An earlier panic must not hide a later one, although a new process counts from zero.
func TestFurtherPanicsWithoutALogger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := newLog(t, Options{})
		output := log.NewProcess()

		output.NoteCounts(metrics.Panics{Reconcilers: 1})
		first := log.LatestPanic()
		output.NoteCounts(metrics.Panics{Reconcilers: 2})
		second := log.LatestPanic()
		log.NewProcess().NoteCounts(metrics.Panics{Reconcilers: 1})

		expect.Equal(t, "the second panic is new", second != first, true)
		expect.Equal(t, "the panic after a restart is new", log.LatestPanic() != second, true)
	})
}

// Without a logger, a panic has the same verdict as with one.
func TestVerdictsWithoutALogger(t *testing.T) {
	for name, tc := range map[string]struct {
		counts                   metrics.Panics
		wantFailure, wantWarning bool
	}{
		"none":       {},
		"reconciler": {counts: metrics.Panics{Reconcilers: 1}, wantFailure: true},
		"webhook":    {counts: metrics.Panics{Webhooks: 1}, wantWarning: true},
		"predicate":  {counts: metrics.Panics{Elsewhere: true}, wantWarning: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			failed := false
			log := New(Options{FailOnPanic: true, Fail: func(error) { failed = true }})

			log.NewProcess().NoteCounts(tc.counts)

			expect.Equal(t, name+": failure", failed, tc.wantFailure)
			expect.Equal(t, name+": warning", strings.Contains(log.PanicWarnings(), "SetLogger"), tc.wantWarning)
		})
	}
}

// Without a logger, a panic has no place. A webhook and a predicate still get a warning each, and a
// repeated panic gets no further one.
func TestOneWarningForEachCulpritWithoutALogger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := newLog(t, Options{})
		output := log.NewProcess()

		output.NoteCounts(metrics.Panics{Webhooks: 1, Elsewhere: true})
		output.NoteCounts(metrics.Panics{Webhooks: 2, Elsewhere: true})
		log.NewProcess().NoteCounts(metrics.Panics{Webhooks: 1, Elsewhere: true})

		warnings := log.PanicWarnings()
		expect.Equal(t, "warnings about a webhook", strings.Count(warnings, "warning: a webhook"), 1)
		expect.Equal(t, "warnings about a predicate", strings.Count(warnings, "warning: a predicate"), 1)
	})
}
