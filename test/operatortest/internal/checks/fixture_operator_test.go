// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"context"
	"fmt"
	"testing"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/deadline"
	"github.com/wherry-dev/wherry/test/operatortest/internal/metrics"
	"github.com/wherry-dev/wherry/test/operatortest/internal/operatorlog"
	"github.com/wherry-dev/wherry/test/operatortest/internal/rehearsal"
	"github.com/wherry-dev/wherry/test/operatortest/internal/written"
)

const (
	pollInterval   = 50 * time.Millisecond
	firstBackoff   = 5 * time.Millisecond
	controllerName = "site"
	fieldManager   = "operator"
)

// A script says how a scriptedOperator behaves. The zero value describes a correct operator.
type script struct {
	reconcile reconciler // the default is deploy
	webhook   webhook    // may be nil
	ignores   siteFilter // the events that a predicate drops; may be nil
}

// A scriptedOperator implements Operator, with one controller that reconciles the sample. It has
// no goroutine, but takes one step between two polls. So each run of a test has the same order.
type scriptedOperator struct {
	script
	scriptedProcess

	t       *testing.T
	cluster client.WithWatch

	restarts    int
	writes      *written.Log
	malformed   map[written.Rejection]time.Time
	latestPanic *operatorlog.Panic
	versions    []apiextensionsv1.CustomResourceDefinitionVersion
	excused     string
}

// scriptedProcess is the state that a restart resets.
type scriptedProcess struct {
	seenUID        types.UID
	seenGeneration int64

	dueAt   time.Time // of the next reconcile, or zero if the queue is empty
	backoff time.Duration

	isRunning bool      // a reconcile has begun, and has not been counted yet
	endsAt    time.Time // of that reconcile
	resultErr error     // of that reconcile

	reconciles, successes int
	failures              operatorlog.Failures
}

// step lets the time between two polls pass, and does the operator's work in the middle of it.
func (o *scriptedOperator) step() {
	time.Sleep(pollInterval / 2)
	defer time.Sleep(pollInterval / 2)

	o.enqueueIfChanged()
	if !o.isRunning && o.isDue() {
		o.beginReconcile()
	}
	if o.isRunning && !time.Now().Before(o.endsAt) {
		o.endReconcile()
	}
}

// enqueueIfChanged queues the sample if it is new or has a new generation.
func (o *scriptedOperator) enqueueIfChanged() {
	s := o.sample()
	if s == nil || (s.UID == o.seenUID && s.Generation == o.seenGeneration) {
		return
	}
	o.seenUID = s.UID
	o.seenGeneration = s.Generation

	if o.ignores == nil || !o.ignores(s) {
		o.backoff = firstBackoff
		o.requeueAfter(0)
	}
}

func (o *scriptedOperator) requeueAfter(delay time.Duration) { o.dueAt = time.Now().Add(delay) }

func (o *scriptedOperator) isDue() bool { return !o.dueAt.IsZero() && !time.Now().Before(o.dueAt) }

func (o *scriptedOperator) beginReconcile() {
	o.isRunning = true
	o.dueAt = time.Time{}
	o.resultErr = nil
	if s := o.sample(); s != nil {
		o.resultErr = o.reconcile(o, s)
	}
}

func (o *scriptedOperator) endReconcile() {
	o.isRunning = false
	o.reconciles++
	if o.resultErr == nil {
		o.successes++
		return
	}

	o.failures = operatorlog.Failures{Count: o.failures.Count + 1, Latest: o.resultErr.Error(), Controller: controllerName}
	o.requeueAfter(o.backoff)
	o.backoff *= 2
}

// sample returns the stored object with the sample's name, or nil.
func (o *scriptedOperator) sample() *site {
	s := &site{ObjectMeta: named(sampleKey.Name)}
	if !o.exists(s) {
		return nil
	}
	return s
}

// exists reads obj, and reports whether it was found.
func (o *scriptedOperator) exists(obj client.Object) bool {
	err := o.cluster.Get(o.t.Context(), client.ObjectKeyFromObject(obj), obj)
	o.must(client.IgnoreNotFound(err))
	return err == nil
}

func (o *scriptedOperator) must(err error) {
	if err != nil {
		o.t.Helper()
		o.t.Fatalf("the scripted operator: %v", err)
	}
}

func (o *scriptedOperator) StopOperator() error {
	o.scriptedProcess = scriptedProcess{}
	return nil
}

func (o *scriptedOperator) RestartOperator(context.Context) error {
	o.restarts++
	return nil
}

func (o *scriptedOperator) WithOperator(request func() error) error { return request() }

func (o *scriptedOperator) WaitInTest(_ context.Context, limit time.Duration, check func() error) error {
	end := time.Now().Add(deadline.Limit(limit))
	for {
		err := check()
		if err == nil {
			return nil
		}
		if !time.Now().Before(end) {
			return fmt.Errorf("%w: %w", &rehearsal.TimeoutError{}, err)
		}
		o.step()
	}
}

func (o *scriptedOperator) Activity(context.Context) (metrics.Activity, error) {
	activity := metrics.Activity{Reconciles: o.reconciles, Successes: o.successes, SuccessesOf: map[string]int{controllerName: o.successes}}
	if o.isRunning || o.isDue() {
		activity.Busy = true
		activity.BusyOf = map[string]bool{controllerName: true}
	}
	return activity, nil
}

func (o *scriptedOperator) LatestPanic() *operatorlog.Panic { return o.latestPanic }

func (o *scriptedOperator) FailuresOf(string, types.NamespacedName) operatorlog.Failures {
	return o.failures
}

func (o *scriptedOperator) MalformedWrites() map[written.Rejection]time.Time { return o.malformed }

func (o *scriptedOperator) Versions(schema.GroupKind) []apiextensionsv1.CustomResourceDefinitionVersion {
	return o.versions
}

func (o *scriptedOperator) ExcuseNames(marker string) { o.excused = marker }
