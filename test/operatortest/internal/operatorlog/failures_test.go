// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatorlog

import (
	"errors"
	"fmt"
	"testing"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/internal/expect"
)

// The errors of one object are found in each log format. Those of a child with the same name, of
// another object, and of something other than a reconcile do not count.
func TestFailuresOfOneObject(t *testing.T) {
	for format, newLogger := range loggers {
		output := newLog(t, Options{}).NewProcess()
		logger := newLogger(output)
		loggerFor := func(controller, kind, name string) logr.Logger {
			return logger.WithValues("controller", controller, "controllerKind", kind).
				WithValues(kind, types.NamespacedName{Namespace: "default", Name: name}, "namespace", "default", "name", name)
		}
		const latest = `exec in "a-0": name=b is unknown` // looks as if it had a key of the log

		loggerFor("site", "Site", "a").Error(errors.New("an earlier error"), "Reconciler error")
		loggerFor("site", "Site", "a").Error(errors.New(latest), "Reconciler error")
		loggerFor("site", "Site", "a").Error(errors.New("no reconcile"), "Could not send an event")
		loggerFor("site", "Site", "b").Error(errors.New("another object"), "Reconciler error")
		loggerFor("pod", "Pod", "a").Error(errors.New("another kind"), "Reconciler error")

		got := output.FailuresOf("Site", types.NamespacedName{Namespace: "default", Name: "a"})
		expect.Equal(t, format, got, Failures{Count: 2, Latest: latest, Controller: "site"})
	}
}

// The latest error of a reconciler is found in each log format. Other errors are not taken for one.
func TestLatestReconcileError(t *testing.T) {
	for format, newLogger := range loggers {
		log := newLog(t, Options{})
		newLogger(log.NewProcess()).Error(errors.New("an earlier error"), "Reconciler error")
		logger := newLogger(log.NewProcess())

		logger.Error(errors.New(`Secret "a" not found`), "Reconciler error")
		logger.Error(errors.New("another error"), "Could not renew the lease")

		expect.Equal(t, format, log.LatestError().Text, `Secret "a" not found`)
	}
}

// klog prints an error with several lines as a block. A line that only looks like the start of one
// must not swallow the next entry.
func TestErrorWithSeveralLines(t *testing.T) {
	const text = "first\n\tsecond"
	for format, newLogger := range loggers {
		output := newLog(t, Options{}).NewProcess()

		_, _ = fmt.Fprintln(output, "operator=<")
		newLogger(output).Error(errors.New(text), "Reconciler error", "controllerKind", "Site", "name", "a")

		expect.Equal(t, format, output.FailuresOf("Site", types.NamespacedName{Name: "a"}), Failures{Count: 1, Latest: text})
	}
}
