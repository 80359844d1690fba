// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"errors"
	"fmt"
	"net/http"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/operatortest/internal/written"
)

// The client's error for writing a nameless child fails CheckSpecs. Its nearly equal error for
// reading an unset reference does not, because a variant may fail.
func TestOnlyANamelessWriteIsAnInvalidChild(t *testing.T) {
	// None of the requests is sent, so the client needs no server.
	mapper := apimeta.NewDefaultRESTMapper(nil)
	mapper.Add(corev1.SchemeGroupVersion.WithKind("Secret"), apimeta.RESTScopeNamespace)
	c, err := client.New(&rest.Config{Host: "https://127.0.0.1:1"}, client.Options{Mapper: mapper})
	expect.ErrorIs(t, "new client", err, nil)
	withoutName := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "default"}}
	withoutNamespace := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "a"}}

	tests := map[string]struct {
		err  error
		want bool
	}{
		"patch without a name":       {err: c.Patch(t.Context(), withoutName, client.Merge), want: true},
		"create without a namespace": {err: c.Create(t.Context(), withoutNamespace), want: true},
		"get without a name":         {err: c.Get(t.Context(), client.ObjectKeyFromObject(withoutName), withoutName)},
	}
	for name, tc := range tests {
		text := fmt.Sprint(tc.err)

		expect.Contains(t, name, text, "empty")
		expect.Equal(t, name+": "+text, namelessWrite.MatchString(text), tc.want)
	}
}

// sendsInvalid records a write of a ConfigMap that has failed the API server's validation.
func sendsInvalid(name string) reconciler {
	return func(o *scriptedOperator, s *site) error {
		o.writes.Add(written.Request{
			Resource: corev1.Resource("configmaps"),
			Name:     client.ObjectKey{Namespace: s.Namespace, Name: name},
			At:       time.Now(),
			Code:     http.StatusUnprocessableEntity,
			Response: []byte(`{"details": {"causes": [{"field": "data", "message": "Required value"}]}}`),
		})
		return nil
	}
}

// sendsMalformed records the creation of a ConfigMap that the API server could not decode.
func sendsMalformed(o *scriptedOperator, _ *site) error {
	o.malformed[written.Rejection{Resource: corev1.Resource("configmaps"), Causes: "cannot be handled", Malformed: true}] = time.Now()
	time.Sleep(time.Millisecond) // the next request is later
	return nil
}

// CheckSpecs fails if a new object lacks a child because an omission has made that invalid.
func TestRejectedChild(t *testing.T) {
	hasLostAccount := func(s *site) bool { return lacksAccount(s) && isUpdated(s) }

	runCases(t, checkSpecs, []verdictCase{
		{
			name:        "for an omitted field",
			script:      script{reconcile: when(lacksAccount, sendsInvalid("main"))},
			wantFailure: "^without spec.account: the API server rejects the child ConfigMap default/main: data: Required value\n",
		},
		{name: "for an invented value", script: script{reconcile: when(hasInventedImage, sendsInvalid("main"))}},
		{name: "only in an update", script: script{reconcile: when(hasLostAccount, sendsInvalid("extra"))}},
		{name: "also for the sample", script: script{reconcile: inOrder(sendsInvalid("extra"), deploy)}},
		{name: "a second attempt works", script: script{reconcile: when(lacksAccount, sendsInvalid("main"), deploy)}},
		{
			name:        "with a generated name, before a valid child",
			script:      script{reconcile: when(lacksAccount, sendsInvalid(""), deploy)},
			wantFailure: "^without spec.account: the API server rejects the child ConfigMap",
		},
		{
			name:        "it cannot be decoded",
			script:      script{reconcile: when(lacksAccount, sendsMalformed)},
			wantFailure: "^without spec.account: .*ConfigMap.*cannot be handled",
		},
		{name: "a second attempt can be decoded", script: script{reconcile: when(lacksAccount, sendsMalformed, deploy)}},
	})
}

// noName is the error of package keep for a child without a name.
const noName = "ServiceAccount default/: the child has no name"

// CheckSpecs fails if an omission leaves a child without a name for good.
func TestNamelessChild(t *testing.T) {
	const failure = "^without spec.account: a child is invalid: " + noName
	stalled := func(message string) reconciler { return reports("Stalled", metav1.ConditionTrue, message) }

	runCases(t, checkSpecs, []verdictCase{
		{name: "in a condition", script: script{reconcile: when(lacksAccount, stalled(noName))}, wantFailure: failure},
		{name: "another cause in the condition", script: script{reconcile: when(lacksAccount, stalled("set an account"))}},
		{name: "also in the sample's condition", script: script{reconcile: stalled(noName)}},
		{name: "in an error", script: script{reconcile: when(lacksAccount, fails(noName))}, wantFailure: failure},
		{name: "the name arrives later", script: script{reconcile: when(lacksAccount, atFirst(4*time.Second, fails(noName)))}},
		{name: "also in the sample's error", script: script{reconcile: fails(noName)}, wantWarnings: []string{"^fails in each reconcile"}},
	})
}

// Without keep.Status, only the object's errors show a nameless child. The verdict depends neither
// on timing, nor on the successes that the metrics count for the whole controller.
func TestNamelessChildWithoutACondition(t *testing.T) {
	const failure = "^without spec.account: a child is invalid: " + noName
	nameless := when(lacksAccount, fails(noName))
	readyButNameless := when(lacksAccount, deploy, fails(noName))
	immutable := denies(always, "update") // so that the creation has the first error

	runCases(t, checkSpecs, []verdictCase{
		{name: "a failure looks like a success", script: script{reconcile: nameless, tornScrapes: true}, wantFailure: failure},
		{name: "another object succeeds", script: script{reconcile: nameless, polledSites: 1, webhook: immutable}, wantFailure: failure},
		{
			name:        "the status is ready before the error is in the log",
			script:      script{reconcile: readyButNameless, webhook: immutable, logDelay: 4 * pollInterval},
			wantFailure: failure,
		},
		{
			name:         "the name arrives later, while another object succeeds",
			script:       script{reconcile: when(lacksAccount, atFirst(8*time.Second, fails(noName))), polledSites: 1},
			except:       []string{"spec.image", "spec.protected"},
			wantWarnings: []string{wentOnBusy},
		},
		{
			name:         "the sample has the error too, while another object succeeds",
			script:       script{reconcile: inOrder(deploy, fails(noName)), polledSites: 1},
			wantWarnings: []string{wentOnBusy},
			wantNote:     triedAll,
		},
	})
}

// A terminal error does not recur, so only the status shows whether the child has got its name.
func TestNamelessChildInATerminalError(t *testing.T) {
	givesUp := func(*scriptedOperator, *site) error { return reconcile.TerminalError(errors.New(noName)) }
	givesUpWithoutStatus := func(o *scriptedOperator, s *site) error {
		if lacksAccount(s) {
			return givesUp(o, s)
		}
		return nil
	}

	runCases(t, checkSpecs, []verdictCase{
		{
			name:        "the object stays unready",
			script:      script{reconcile: when(lacksAccount, givesUp)},
			wantFailure: "^without spec.account: a child is invalid: terminal error: " + noName,
		},
		{
			name:         "the kind has no status",
			script:       script{reconcile: givesUpWithoutStatus},
			wantWarnings: []string{"^may lack a child if an optional field is left out: terminal error: " + noName},
		},
		{name: "an event brings the name", script: script{reconcile: when(lacksAccount, atFirst(4*time.Second, givesUp))}},
		{
			name:   "the error is an earlier variant's",
			script: script{reconcile: when(isVariant, when(hasInventedImage, givesUp), when(lacksAccount, reportsUnready))},
		},
	})
}

// Once a variant has recovered from an error about a nameless child, any success of the controller
// excuses that error for a later variant.
func TestRecoveryExcusesALaterNamelessChild(t *testing.T) {
	// With a protected sample, two variants omit a field: first the account, then the protection.
	protectSample := func(o *scriptedOperator) {
		s := o.sample()
		s.Spec.Protected = true
		o.must(o.cluster.Update(o.t.Context(), s))
		o.reconcile = inOrder(o.reconcile, func(_ *scriptedOperator, s *site) error {
			if !isProtected(s) {
				return errors.New(noName)
			}
			return nil
		})
	}
	immutable := denies(always, "update")

	runCases(t, checkSpecs, []verdictCase{
		{
			name:         "the first variant recovers",
			script:       script{reconcile: when(lacksAccount, atFirst(8*time.Second, fails(noName))), polledSites: 1, webhook: immutable},
			before:       protectSample,
			except:       []string{"spec.image"},
			wantWarnings: []string{wentOnBusy},
		},
		{
			name: "the first variant goes on to fail without a message",
			script: script{
				reconcile:   when(lacksAccount, atFirst(8*time.Second, fails(noName)), fails("")),
				polledSites: 1,
				webhook:     immutable,
			},
			before:       protectSample,
			except:       []string{"spec.image"},
			wantWarnings: []string{wentOnBusy},
		},
		{
			name:        "the first variant has no error",
			script:      script{polledSites: 1, webhook: immutable},
			before:      protectSample,
			except:      []string{"spec.image"},
			wantFailure: "^without spec.protected: a child is invalid: " + noName,
		},
	})
}

// A wait that WaitTimeout cuts short does not show that a child stays nameless.
func TestNamelessChildWithAShortWaitTimeout(t *testing.T) {
	const shorterThanLongWait = 4 * time.Second
	givesUp := func(*scriptedOperator, *site) error { return reconcile.TerminalError(errors.New(noName)) }

	runCases(t, checkSpecs, []verdictCase{
		{name: "retried error", script: script{reconcile: when(lacksAccount, fails(noName))}, waitTimeout: shorterThanLongWait},
		{name: "terminal error", script: script{reconcile: when(lacksAccount, givesUp)}, waitTimeout: shorterThanLongWait},
	})
}
