// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"fmt"
	"testing"
	"time"
)

// writesToken deploys the site, and writes the result of value into the ConfigMap "token".
func writesToken(value func(*scriptedOperator) int) reconciler {
	return func(o *scriptedOperator, s *site) error {
		o.write(configMap("token", fmt.Sprint(value(o))))
		return deploy(o, s)
	}
}

// CheckRestart fails only for a field that both restarts change, and that no exception covers.
func TestRestartChanges(t *testing.T) {
	tokenOfProcess := writesToken(func(o *scriptedOperator) int { return o.restarts })
	createsProbe := func(o *scriptedOperator, _ *site) error {
		o.write(configMap(fmt.Sprint("probe-", o.restarts), ""))
		return nil
	}
	deletesProbe := func(o *scriptedOperator, _ *site) error {
		return o.cluster.Delete(o.t.Context(), configMap(fmt.Sprint("probe-", o.restarts), ""))
	}

	runCases(t, checkRestart, []verdictCase{
		{
			name:   "each process writes another value",
			script: script{reconcile: tokenOfProcess},
			wantFailure: `^each restart of the operator changes\n\tConfigMap default/token: data.value\n` +
				`.*operator.CheckRestart\(t, obj, "ConfigMap.data.value"\)$`,
		},
		{
			name:        "the value is the time in seconds",
			script:      script{reconcile: writesToken(func(*scriptedOperator) int { return time.Now().Second() })},
			wantFailure: "ConfigMap default/token: data.value",
		},
		{name: "each process writes the same value"},
		{
			name:     "only the first restart changes the value",
			script:   script{reconcile: writesToken(func(o *scriptedOperator) int { return min(o.restarts, 1) })},
			wantNote: `^Only the first of two restarts changed\n\tConfigMap default/token`,
		},
		{
			name:        "each process creates an object with another name",
			script:      script{reconcile: createsProbe},
			wantFailure: "ConfigMap default/probe-2: created anew",
		},
		{
			name:   "each process deletes that object again",
			script: script{reconcile: inOrder(createsProbe, deletesProbe)},
		},
		{
			name:        "the exception is misspelt",
			except:      []string{"ConfigMaps"},
			wantFailure: `^the exception "ConfigMaps" names nothing`,
		},
		{
			name:        "the exception names another field",
			script:      script{reconcile: tokenOfProcess},
			except:      []string{"ConfigMap.metadata"},
			wantFailure: `CheckRestart\(t, obj, "ConfigMap.metadata", "ConfigMap.data.value"\)`,
		},
		{
			name:   "the exception is the advised one",
			script: script{reconcile: tokenOfProcess},
			except: []string{"ConfigMap.data.value"},
		},
	})
}

// CheckRestart does not pass in silence if the new process has not finished a reconcile. Only the
// new process sees a site that has a status.
func TestReconcileAfterRestart(t *testing.T) {
	runCases(t, checkRestart, []verdictCase{
		{
			name:         "a predicate drops finished objects",
			script:       script{ignores: hasStatus},
			wantWarnings: []string{"^was not reconciled after a restart"},
		},
		{
			name:   "the reconciler skips finished objects",
			script: script{reconcile: when(hasStatus, doesNothing)},
		},
		{
			name:        "it panics",
			script:      script{reconcile: when(hasStatus, panics)},
			wantFailure: "^after a restart: a reconciler has panicked",
		},
		{
			name:   "it returns an error",
			script: script{reconcile: when(hasStatus, fails("conflict"))},
		},
		{
			name:        "it hangs",
			script:      script{reconcile: when(hasStatus, hangs)},
			wantFailure: "^after a restart: the operator is never idle",
		},
		{
			name:   "it is slow",
			script: script{reconcile: when(hasStatus, takes(waitTimeout-time.Second))},
		},
	})
}
