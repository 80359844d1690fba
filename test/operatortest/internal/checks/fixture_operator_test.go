// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/test/internal/deadline"
	"github.com/wherry-dev/wherry/test/operatortest/internal/metrics"
	"github.com/wherry-dev/wherry/test/operatortest/internal/operatorlog"
	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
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

	// polledSites is the number of other sites. The worker polls one of them in each step, so it is
	// never idle, and the sample waits in the queue behind all of them.
	polledSites int

	// tornScrapes makes each failure look like a success for one poll. That happens if a reconcile
	// ends after a scrape has read the count of errors, and before it reads the total.
	tornScrapes bool

	logDelay time.Duration // until the test has read a logged error

	clusterScoped bool // sites have no namespace
}

// siteNamed returns a site that has only its name and, unless it is cluster-scoped, a namespace.
func (s script) siteNamed(name string) *site {
	if s.clusterScoped {
		return &site{ObjectMeta: metav1.ObjectMeta{Name: name}}
	}
	return &site{ObjectMeta: named(name)}
}

// A scriptedOperator implements Operator, with one controller that reconciles the sample. It has
// no goroutine, but takes one step between two polls. So each run of a test has the same order.
type scriptedOperator struct {
	script
	scriptedProcess

	t       *testing.T
	cluster client.WithWatch

	restarts      int
	writes        *written.Log
	malformed     map[written.Rejection]time.Time
	latestPanic   *operatorlog.Panic
	unloggedPanic *operatorlog.Panic // becomes latestPanic when the counters are read
	versions      []apiextensionsv1.CustomResourceDefinitionVersion
	excused       string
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
	failures              []loggedError
	loops                 []operatorlog.Loop
}

type loggedError struct {
	text string
	at   time.Time
}

// step lets the time between two polls pass, and does the operator's work in the middle of it.
func (o *scriptedOperator) step() {
	time.Sleep(pollInterval / 2)
	defer time.Sleep(pollInterval / 2)

	o.enqueueIfChanged()
	if !o.isRunning && o.isDue() {
		o.beginReconcile()
	} else if o.polledSites > 0 {
		o.reconciles++
		o.successes++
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

func (o *scriptedOperator) requeueAfter(delay time.Duration) {
	inQueue := time.Duration(o.polledSites) * pollInterval
	o.dueAt = time.Now().Add(delay + inQueue)
}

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

	o.failures = append(o.failures, loggedError{text: o.resultErr.Error(), at: time.Now()})
	if errors.Is(o.resultErr, reconcile.TerminalError(nil)) {
		return
	}
	o.requeueAfter(o.backoff)
	o.backoff *= 2
}

// sample returns the stored object with the sample's name, or nil.
func (o *scriptedOperator) sample() *site {
	s := o.siteNamed(sampleKey.Name)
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
	o.latestPanic = cmp.Or(o.unloggedPanic, o.latestPanic)
	o.unloggedPanic = nil

	successes := o.successes
	hasJustFailed := len(o.failures) > 0 && time.Since(o.failures[len(o.failures)-1].at) < pollInterval
	if o.tornScrapes && hasJustFailed {
		successes++
	}

	activity := metrics.Activity{Reconciles: o.reconciles, Successes: successes, SuccessesOf: map[string]int{controllerName: successes}}
	if o.isRunning || o.isDue() || o.polledSites > 0 {
		activity.Busy = true
		activity.BusyOf = map[string]bool{controllerName: true}
	}
	return activity, nil
}

func (o *scriptedOperator) LatestPanic() *operatorlog.Panic { return o.latestPanic }

func (o *scriptedOperator) FailuresOf(string, types.NamespacedName) operatorlog.Failures {
	var read operatorlog.Failures
	for _, failure := range o.failures {
		if time.Since(failure.at) >= o.logDelay {
			read = operatorlog.Failures{Count: read.Count + 1, Latest: failure.text, Controller: controllerName}
		}
	}
	return read
}

func (o *scriptedOperator) Loops() []operatorlog.Loop { return o.loops }

func (o *scriptedOperator) MalformedWrites() map[written.Rejection]time.Time { return o.malformed }

func (o *scriptedOperator) Versions(schema.GroupKind) []apiextensionsv1.CustomResourceDefinitionVersion {
	return o.versions
}

func (o *scriptedOperator) Installed() []*unstructured.Unstructured { return nil }

func (o *scriptedOperator) OperatorRules() project.Rules { return nil }

func (o *scriptedOperator) ExcuseNames(marker string) { o.excused = marker }
