// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"context"
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/test/operatortest/internal/subject"
	"github.com/wherry-dev/wherry/test/operatortest/internal/upgrade"
	"github.com/wherry-dev/wherry/test/operatortest/internal/written"
)

// upgradeTo returns a check that replaces the operator's reconciler and predicate with those of next.
func upgradeTo(next script) check {
	return func(t *testing.T, target subject.Target, report *subject.Report) error {
		o := target.Running.(*scriptedOperator)
		o.cluster.Scheme().AddKnownTypes(corev1.SchemeGroupVersion, &corev1.Secret{}, &corev1.SecretList{})
		o.versions = nil // their schema has no status
		target.Running = restartingOperator{o}
		replace := func(ctx context.Context) error {
			o.reconcile, o.ignores = next.reconcile, next.ignores
			return target.Running.RestartOperator(ctx)
		}
		return upgrade.Check(t.Context(), target, []written.Key{target.Object}, replace, report)
	}
}

// A restartingOperator stops the running process before it starts a new one, as a rehearsal does.
type restartingOperator struct{ *scriptedOperator }

func (o restartingOperator) RestartOperator(ctx context.Context) error {
	return errors.Join(o.StopOperator(), o.scriptedOperator.RestartOperator(ctx))
}

// CheckUpgrade must not pass just because the earlier release's status and children are still there.
// This test of package upgrade is here because it shares the scripted operator.
func TestUpgradeVerdicts(t *testing.T) {
	const compared = `compared 1 of the test's objects and 1 of the operator's`
	const notSearched = "was not checked for abandoned children"
	neverReady := script{reconcile: inOrder(deploysWithoutStatus, reportsUnready)}
	childless := script{reconcile: reports("Ready", metav1.ConditionTrue, "")}
	external := script{reconcile: withFinalizer(childless.reconcile, doesNothing)}
	statusless := script{reconcile: deploysWithoutStatus}

	for _, tc := range []struct {
		next script
		verdictCase
	}{
		{script{reconcile: deploy}, verdictCase{name: "unchanged", wantNote: compared}},
		{script{reconcile: deploy, ignores: hasStatus}, verdictCase{name: "predicate drops the old object", wantFailure: `main: ignored"`}},
		{script{reconcile: when(hasStatus, doesNothing)}, verdictCase{name: "reconciler skips it", wantFailure: `main: ignored"`}},
		{script{reconcile: doesNothing}, verdictCase{
			name:         "paused, so it is also left alone if new",
			wantFailure:  `Keep paused objects out of the test.*main: ignored".*main: not ready if new"`,
			wantWarnings: []string{notSearched},
		}},
		{
			script{reconcile: when(hasStatus, fails("no license"))},
			verdictCase{name: "old status hides errors", wantFailure: `each reconcile fails: no license.*main: not ready"`},
		},
		{
			script{reconcile: when(hasStatus, reportsUnready)},
			verdictCase{name: "not ready", wantFailure: `it is not ready: Ready=False "no pod". Accepting this leaves.*main: not ready"`},
		},
		{
			script{reconcile: when(hasStatus, unlessObserved(reportsUnready))},
			verdictCase{name: "not ready at the next edit", wantFailure: `it is not ready: Ready=False "no pod".*main: not ready"`},
		},
		{script{reconcile: unlessObserved(deploy)}, verdictCase{name: "ready at the next edit", wantNote: compared}},
		{script{reconcile: when(hasStatus, deletesSite)}, verdictCase{name: "deleted", wantFailure: `it is deleted`}},
		{script{reconcile: panics}, verdictCase{name: "panic", wantFailure: "a reconciler has panicked"}},
		{neverReady, verdictCase{name: "never ready", script: neverReady, wantWarnings: []string{"is not ready"}, wantNote: compared}},
		{childless, verdictCase{name: "no children", script: childless, wantWarnings: []string{"has no children"}}},
		{external, verdictCase{name: "no children, but an external resource", script: external}},
		{statusless, verdictCase{name: "no status", script: statusless, wantNote: compared}},
		{
			script{reconcile: deploysWithoutStatus, ignores: always},
			verdictCase{name: "no status and no reconcile", script: statusless, wantFailure: `main: abandoned".*main: ignored"`},
		},
		{script{reconcile: deploy}, verdictCase{
			name: "rejected deletion", script: script{webhook: denies(always, "delete")},
			wantFailure: `Accepting this skips the search.*main: deletion rejected"`, wantWarnings: []string{notSearched},
		}},
		{script{reconcile: deploy}, verdictCase{
			name: "accepted rejection", script: script{webhook: denies(always, "create")},
			except: []string{"Site default/main: creation rejected"}, wantWarnings: []string{notSearched},
		}},
	} {
		runCases(t, upgradeTo(tc.next), []verdictCase{tc.verdictCase})
	}
}

// unlessObserved skips step if the status has the site's generation.
func unlessObserved(step reconciler) reconciler {
	return func(o *scriptedOperator, s *site) error {
		if hasStatus(s) && s.Status.Conditions[0].ObservedGeneration == s.Generation {
			return nil
		}
		return step(o, s)
	}
}

func deploysWithoutStatus(o *scriptedOperator, s *site) error {
	o.write(configMap(s.Name, s.Spec.Image))
	return nil
}
