// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns_test

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"
	clocktesting "k8s.io/utils/clock/testing"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/examples/patterns"
	"github.com/wherry-dev/wherry/examples/patterns/api"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// createDailyToken creates a Token, which asks the operator to put a new value into a Secret every
// day. It also returns that Secret, which does not exist yet.
func createDailyToken(t *testing.T) (*api.Token, *corev1.Secret) {
	token := &api.Token{ObjectMeta: objectMeta(createNamespace(t), "api"), Spec: api.TokenSpec{Hours: 24}}
	create(t, token)
	return token, &corev1.Secret{ObjectMeta: objectMeta(token.Namespace, token.Name)}
}

// tokenController returns a function that adds the example's controller to a manager.
func tokenController(now clock.PassiveClock) func(ctrl.Manager) error {
	return func(mgr ctrl.Manager) error {
		return (&patterns.TokenReconciler{Client: mgr.GetClient(), Clock: now}).SetupWithManager(mgr)
	}
}

// awaitOneRotation waits until the Token's status records a rotation at this time. It then reloads
// secret, which must have been rotated exactly once since it was last read.
func awaitOneRotation(t *testing.T, token *api.Token, secret *corev1.Secret, at time.Time) {
	t.Helper()
	old := string(secret.Data["token"])
	harness.Eventually(t, "the status has the rotation", func() error {
		harness.Must(t, reload(t, token))
		return checkEqual(token.Status.LastRotation.Unix(), at.Unix())
	})

	harness.Must(t, reload(t, secret))
	current, previous := string(secret.Data["token"]), string(secret.Data["previous"])
	if current == old {
		t.Fatalf("the token is still %q, want a new one", old)
	}
	wantPrevious := cmp.Or(old, current) // the first token is its own predecessor
	if previous != wantPrevious {
		t.Fatalf("the previous token is %q, want %q", previous, wantPrevious)
	}
}

// A rotation writes the Secret and then the status. If the second write is lost, the operator must
// not rotate again, because that would drop the previous token while clients still use it.
func TestTokenIsRotatedOnceThoughItsStatusIsLost(t *testing.T) {
	t.Parallel()
	token, secret := createDailyToken(t)
	now := clocktesting.NewFakeClock(time.Now())
	ctx, crash := context.WithCancel(t.Context())
	defer crash()

	edited := token.DeepCopy() // for use in the operator's goroutine
	editToken := func() {
		addLabel := client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"labels":{"team":"shop"}}}`))
		expect.ErrorIs(t, "editing the Token", live.Patch(ctx, edited, addLabel), nil)
	}
	var rotations, statusConflicts atomic.Int64
	loseStatusWrites := func(req *http.Request, res *http.Response) {
		if res.StatusCode == http.StatusConflict && strings.HasSuffix(req.URL.Path, "/status") {
			statusConflicts.Add(1)
		}
		secretWasUpdated := req.Method == http.MethodPut && res.StatusCode == http.StatusOK
		if !secretWasUpdated {
			return
		}
		if rotations.Add(1) == 1 {
			editToken()
		} else {
			crash()
		}
	}

	// The Secret is created without a fault.
	stop := startManager(ctx, t, optionsFor(token.Namespace), loseStatusWrites, tokenController(now))
	awaitOneRotation(t, token, secret, now.Now())

	// After the first rotation, the status write conflicts with an edit of the Token.
	now.Step(day)
	triggerReconcile(t, token)
	awaitOneRotation(t, token, secret, now.Now())
	if statusConflicts.Load() == 0 {
		t.Fatal("the edit has caused no conflict")
	}

	// After the second, the operator crashes, and a new one takes over.
	now.Step(day)
	triggerReconcile(t, token)
	harness.Within(t, harness.Timeout, "the operator crashes", func() bool { return ctx.Err() != nil })
	stop()
	startManager(t.Context(), t, optionsFor(token.Namespace), nil, tokenController(now))
	awaitOneRotation(t, token, secret, now.Now())
}

// A Token never overwrites somebody else's Secret, and is requeued for its next rotation.
func TestTokenSetsItsTimerAndLeavesOthersSecrets(t *testing.T) {
	t.Parallel()
	token, secret := createDailyToken(t)
	secret.StringData = map[string]string{"token": "own"}
	create(t, secret)
	now := clocktesting.NewFakeClock(time.Now().Truncate(time.Second))
	r := &patterns.TokenReconciler{Client: live, Clock: now}
	req := ctrl.Request{NamespacedName: client.ObjectKeyFromObject(token)}

	// Somebody else's Secret has the name, and keeps its value.
	if _, err := r.Reconcile(t.Context(), req); err == nil {
		t.Fatal("Reconcile succeeded although the Secret's name is taken")
	}
	awaitReadyReason(t, token, &token.Status.Conditions, "NameTaken")
	awaitSecretToken(t, secret.Namespace, secret.Name, "own")

	// Once the name is free, reconcile every half day. The timer always ends at the next rotation.
	harness.Must(t, live.Delete(t.Context(), secret))
	for halfDays, wantTimer := range []time.Duration{day, day / 2, day} {
		result, err := r.Reconcile(t.Context(), req)
		harness.Must(t, err)
		expect.Equal(t, fmt.Sprintf("RequeueAfter at %d half days", halfDays), result.RequeueAfter, wantTimer)
		now.Step(day / 2)
	}
}
