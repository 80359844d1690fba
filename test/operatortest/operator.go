// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/deadline"
	"github.com/wherry-dev/wherry/test/operatortest/internal/rehearsal"
)

// Options say what Start runs.
type Options struct {
	// Dir is the folder of the project, with its Makefile.
	Dir string
	// Args are added to the arguments of the operator.
	Args []string
	// Scheme has the types that the test uses. The default is that of client.New.
	Scheme *runtime.Scheme
	// FailOnPanic fails the test as soon as a reconciler panics, and shows the stack. Without it, the operator retries as it does
	// in a cluster, and the stack is shown only if a wait runs out of time.
	FailOnPanic bool
}

// Operator is a running operator in a cluster of its own.
type Operator struct {
	// Client has all permissions and no cache. A field that the CRD lacks is an error.
	client.Client
	// Config is that of Client.
	Config *rest.Config

	running *rehearsal.Rehearsal
	report  *report
}

// Start returns when the operator is ready and every controller has started. Everything is stopped at the end of the test.
//
// The test fails if the operator exits. It fails at its end if the operator has sent a request that its roles forbid, or has used a type
// that its scheme lacks. Until then the operator is given what it lacks, so that one run finds everything. See [Main] for the list.
//
// If the operator sets an owner reference that OpenShift would reject for a missing /finalizers marker, the test passes with a warning.
// go test hides that without -v. So if the variable WHERRY_WARNINGS names a file, the warning is added to it, and make test prints it.
//
// The operator's log is shown with -v, and if the test fails for another reason.
func Start(t testing.TB, options Options) *Operator {
	t.Helper()
	deadline.Learn(t)
	if deadline.Near() {
		t.Fatalf("the operator is not started: %v", deadline.ErrNear)
	}

	ctx, cancel := deadline.WithGrace(t.Context(), deadline.Never)
	defer cancel()
	report := &report{t: t}
	running, err := rehearsal.Start(ctx, rehearsal.Options{
		Dir: options.Dir, Args: options.Args, Log: report.output(), FailOnPanic: options.FailOnPanic, Coverage: coverageOf(t),
	})
	if err != nil {
		report.finish(err)
		t.FailNow()
	}
	t.Cleanup(func() {
		t.Helper()
		report.finish(running.Stop())
		report.warn(running.OwnerWarning())
	})
	admin, err := newTestClient(running, options.Scheme, report)
	if err != nil {
		t.Fatal(err)
	}
	return &Operator{Client: admin, Config: running.Config, running: running, report: report}
}

// Stop sends the operator SIGTERM, and returns when it has exited. The cluster keeps running, so the test can change objects that
// the operator finds after [Operator.Restart]. Until then, requests that need its webhooks fail. Stopping twice does nothing.
//
// Do not call Stop or Restart from several goroutines at once.
func (o *Operator) Stop(t testing.TB) {
	t.Helper()
	err := o.running.StopOperator()
	if err != nil {
		o.report.fatal(t, err)
	}
}

// Restart stops the operator if it runs, and starts a new process with the same arguments in the same cluster.
// Like [Start], it returns when the operator is ready and every controller has started.
// The controllers may not have reconciled anything yet, so wait for the result that you expect.
func (o *Operator) Restart(t testing.TB) {
	t.Helper()
	ctx, cancel := deadline.WithGrace(t.Context(), deadline.Never)
	defer cancel()
	err := o.running.RestartOperator(ctx)
	if err != nil {
		o.report.fatal(t, err)
	}
}

// Eventually calls check until it returns nil. It ends the test after two minutes. It does so at once if the operator has failed,
// or if check fails for a type that the test's scheme lacks or a field that a CRD lacks. If the error of check says that the cluster
// lacks a kind, it ends the test after ten seconds.
//
// Like all waits of this package, it ends a few seconds before go test's -timeout at the latest.
func (o *Operator) Eventually(t testing.TB, check func() error) {
	t.Helper()
	var lasting error
	var kind unknownKind
	err := o.running.Wait(t.Context(), func(context.Context) error {
		err := check()
		switch {
		case errors.Is(err, errStaleCRD):
			lasting = err
		case err != nil && strings.HasPrefix(err.Error(), "no kind is registered for the type"):
			lasting = fmt.Errorf("%w: add its package to the scheme of the test", err)
		case kind.staysUnknown(err):
			lasting = fmt.Errorf("the cluster has no kind %s: put its CRD into test/prerequisites\n%w", kind.name, err)
		default:
			return err
		}
		return nil
	})
	if err = cmp.Or(err, lasting); err != nil {
		o.report.fatal(t, err)
	}
}

// WaitForCondition reads obj until a condition, such as "Ready", is true and not of an older generation. It fails as Eventually does.
func (o *Operator) WaitForCondition(t testing.TB, obj client.Object, conditionType string) {
	t.Helper()
	o.waitForStatus(t, obj, "is not "+conditionType, func(c metav1.Condition) bool {
		return c.Type == conditionType && c.Status == metav1.ConditionTrue
	})
}

// WaitForReason reads obj until one of its conditions has a reason, such as that of a keep.Waiting, and is not of an older
// generation. It fails as Eventually does.
func (o *Operator) WaitForReason(t testing.TB, obj client.Object, reason string) {
	t.Helper()
	o.waitForStatus(t, obj, "has no reason "+reason, func(c metav1.Condition) bool { return c.Reason == reason })
}

// WaitUntilGone reads obj until it does not exist. It fails as Eventually does, and then names the finalizers that are left.
func (o *Operator) WaitUntilGone(t testing.TB, obj client.Object) {
	t.Helper()
	o.Eventually(t, func() error { return checkGone(t.Context(), o.Client, obj) })
}

func (o *Operator) waitForStatus(t testing.TB, obj client.Object, complaint string, wanted func(metav1.Condition) bool) {
	t.Helper()
	o.Eventually(t, func() error { return checkConditions(t.Context(), o.Client, obj, complaint, wanted) })
}
