// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package hosted_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/manager/debugpage"
	"github.com/wherry-dev/wherry/manager/metrics"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

const healthy = "Reconciled"

func TestOrdinaryLife(t *testing.T) {
	w := newWorld(t)
	w.create()
	w.await(healthy)
	w.awaitConnection()
	if !meta.IsStatusConditionTrue(w.db.Status.Conditions, "DatabaseCreated") || w.db.Status.ID != "db-1" {
		t.Errorf("the status is %+v", w.db.Status)
	}
	version := w.db.ResourceVersion
	w.awaitRequests(3)
	w.await(healthy)
	if w.db.ResourceVersion != version {
		t.Errorf("polls write the object: %+v", w.db)
	}

	w.patch(w.secret("shop-password"), `{"stringData":{"password":"rotated"}}`)
	harness.Within(t, harness.Timeout, "the new password", func() bool { return w.fake.Databases()[0].Password == "rotated" })
	w.awaitConnection()

	must(t, live.Delete(t.Context(), w.db))
	w.awaitGone(w.db)
	w.wantAtProvider(1, 0)
	if left := w.secret("provider").Finalizers; len(left) > 0 {
		t.Errorf("the credentials keep %q", left)
	}
}

func TestDebugPageShowsWaitsAndCreations(t *testing.T) {
	w := newWorld(t)
	w.create()
	harness.Eventually(t, "the runs are on the page", func() error {
		answer := httptest.NewRecorder()
		w.page.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, debugpage.Path+"?format=json", nil))
		for _, want := range []string{`"created": true`, `"waiting": "Unavailable: the state of db-1 is creating"`} {
			if !strings.Contains(answer.Body.String(), want) {
				return fmt.Errorf("%q is not in\n%s", want, answer.Body)
			}
		}
		return nil
	})
}

func driftCount(t *testing.T) float64 {
	families, err := metrics.Registry.Gather()
	must(t, err)
	for _, f := range families {
		if f.GetName() == "hosted_drifts_total" {
			return f.GetMetric()[0].GetCounter().GetValue()
		}
	}
	t.Fatal("the metric is not registered")
	return 0
}

func TestDriftIsToldFromANewSpec(t *testing.T) {
	w := newWorld(t)
	w.create()
	w.await(healthy)
	before := driftCount(t)

	// The new spec meets an outage, so observedGeneration is current before the provider has the size.
	w.answerWith(func(res http.ResponseWriter, _ *http.Request) bool {
		res.WriteHeader(http.StatusBadGateway)
		return true
	})
	w.patch(w.db, `{"spec":{"gigabytes":20}}`)
	w.await("Retrying")
	w.awaitRequests(16) // with the default backoff, these would take five minutes
	w.answerWith(nil)
	w.await(healthy)

	w.fake.Resize(7)
	if got := w.awaitEvent("Drift"); got != "undid a change to 7 gigabytes" || w.fake.Databases()[0].Gigabytes != 20 {
		t.Errorf("the events are %q, and the provider has %+v", got, w.fake.Databases())
	}
	if got := driftCount(t) - before; got != 1 {
		t.Errorf("%v drifts were counted", got)
	}
}

func TestRetryAfterIsHonoured(t *testing.T) {
	w := newWorld(t)
	refused := -1
	w.answerWith(func(res http.ResponseWriter, req *http.Request) bool {
		if refused >= 0 || req.Method != http.MethodPost {
			return false
		}
		refused = len(w.requests) - 1
		res.Header().Set("Retry-After", "3")
		res.WriteHeader(http.StatusTooManyRequests)
		return true
	})
	w.create()
	w.await("Retrying")
	w.patch(w.db, `{"metadata":{"labels":{"an":"event"}}}`)
	w.await(healthy) // without CreateWait, because the refusal was certain
	w.wantAtProvider(1, 1)
	w.mu.Lock()
	defer w.mu.Unlock()
	if pause := w.requests[refused+1].Sub(w.requests[refused]); pause < 3*time.Second {
		t.Errorf("the next request came after %s", pause)
	}
}

func TestPause(t *testing.T) {
	w := newWorld(t)
	w.create()
	w.await(healthy)
	w.patch(w.db, `{"metadata":{"annotations":{"example.com/paused":"true"}}}`)
	w.awaitEvent("Paused")
	requests := w.count()
	w.patch(w.db, `{"spec":{"gigabytes":20}}`)
	time.Sleep(3 * poll) // nothing is to happen
	must(t, live.Get(t.Context(), client.ObjectKeyFromObject(w.db), w.db))
	if !meta.IsStatusConditionTrue(w.db.Status.Conditions, "Ready") || w.db.Status.ObservedGeneration != 1 || w.count() != requests {
		t.Errorf("after %d requests, the status is %+v", w.count()-requests, w.db.Status)
	}
	w.patch(w.db, `{"metadata":{"annotations":null}}`)
	w.await(healthy)

	w.patch(w.db, `{"metadata":{"annotations":{"example.com/paused":"true"}}}`)
	must(t, live.Delete(t.Context(), w.db))
	w.awaitGone(w.db)
	w.wantAtProvider(1, 0)
}

func TestSecretsOfUsersAreNotTouched(t *testing.T) {
	for name, created := range map[string]int{"shop-password": 0, "shop-connection": 1} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			own := &corev1.Secret{ObjectMeta: ctrl.ObjectMeta{Namespace: w.db.Namespace, Name: name}}
			own.StringData = map[string]string{"password": "mine"}
			must(t, live.Create(t.Context(), own))
			w.create()
			w.await("NameTaken")
			must(t, live.Delete(t.Context(), w.db))
			w.awaitGone(w.db)
			w.wantAtProvider(created, 0)
			if now := w.secret(name); now.ResourceVersion != own.ResourceVersion {
				t.Errorf("the Secret has become %+v", now)
			}
		})
	}
}

func TestRetainedDatabaseComesBack(t *testing.T) {
	w := newWorld(t)
	w.db.Spec.DeletionPolicy = ""
	w.create()
	w.await(healthy)
	password := w.secret("shop-password")
	must(t, live.Delete(t.Context(), w.db))
	w.awaitGone(w.db)
	w.awaitGone(password)
	w.wantAtProvider(1, 1)

	_, w.db = samples(w.db.Namespace)
	w.create()
	w.await(healthy)
	w.awaitConnection()
	w.wantAtProvider(1, 1)
}

func TestNamespaceIsDeleted(t *testing.T) {
	w := newWorld(t)
	w.create()
	w.await(healthy)
	namespace := &corev1.Namespace{ObjectMeta: ctrl.ObjectMeta{Name: w.db.Namespace}}
	must(t, live.Delete(t.Context(), w.credentials), live.Delete(t.Context(), namespace))
	w.awaitGone(w.db)
	w.awaitGone(w.credentials)
	w.awaitGone(namespace)
	w.wantAtProvider(1, 0)
}

func TestFinalizerIsRemovedByHand(t *testing.T) {
	w := newWorld(t)
	w.create()
	w.await(healthy)
	w.patch(w.credentials, `{"stringData":{"token":"wrong"}}`)
	w.await("Refused")
	must(t, live.Delete(t.Context(), w.credentials), live.Delete(t.Context(), w.db))
	w.awaitRequests(2)
	if w.secret("provider").DeletionTimestamp == nil {
		t.Error("the credentials are not being deleted")
	}
	w.patch(w.db, `{"metadata":{"finalizers":null}}`)
	w.awaitGone(w.db)
	w.awaitGone(w.credentials)
	w.wantAtProvider(1, 1)
}

func TestObjectThatNeverWorkedCanBeDeleted(t *testing.T) {
	for name, c := range map[string]struct {
		spoil  func(*world)
		reason string
	}{
		"no credentials": {func(w *world) { w.db.Spec.Credentials = "typo" }, "SecretMissing"},
		"wrong token":    {func(w *world) { w.patch(w.credentials, `{"stringData":{"token":"wrong"}}`) }, "Refused"},
		"too large":      {func(w *world) { w.db.Spec.Gigabytes = 5000 }, "Refused"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorldWith(t, 2*time.Second) // a deletion during a refused creation keeps the note from being cleared
			c.spoil(w)
			w.create()
			w.await(c.reason)
			must(t, live.Delete(t.Context(), w.db))
			w.awaitGone(w.db)
			w.wantAtProvider(0, 0)
		})
	}
}

func TestNameIsTakenAtTheProvider(t *testing.T) {
	w := newWorld(t)
	creations := 0
	w.answerWith(func(res http.ResponseWriter, req *http.Request) bool {
		if req.Method != http.MethodPost {
			return false
		}
		creations++
		http.Error(res, "the name already exists", http.StatusConflict)
		return true
	})
	w.create()
	w.await("Refused")
	w.awaitRequests(3)
	must(t, live.Get(t.Context(), client.ObjectKeyFromObject(w.db), w.db))
	stalled := meta.FindStatusCondition(w.db.Status.Conditions, "Stalled")
	w.mu.Lock()
	defer w.mu.Unlock()
	if stalled == nil || !strings.Contains(stalled.Message, "already exists") || creations != 1 {
		t.Errorf("after %d creations, the status is %+v", creations, w.db.Status)
	}
}

func TestDeletionWaitsForASlowCreation(t *testing.T) {
	w := newWorld(t)
	late := make(chan *http.Request, 1)
	w.answerWith(func(res http.ResponseWriter, req *http.Request) bool {
		if req.Method != http.MethodPost {
			return false
		}
		body, _ := io.ReadAll(req.Body) // without it, the creation is refused and the test fails
		again := req.Clone(t.Context())
		again.Body = io.NopCloser(bytes.NewReader(body))
		late <- again
		w.intercept = nil
		res.WriteHeader(http.StatusGatewayTimeout)
		return true
	})
	w.create()
	w.await("Creating")
	must(t, live.Delete(t.Context(), w.db))
	w.awaitRequests(3)
	w.fake.ServeHTTP(httptest.NewRecorder(), <-late)
	w.awaitGone(w.db)
	w.wantAtProvider(1, 0)
}

func TestDeletionWithoutAStatus(t *testing.T) {
	w := newWorld(t)
	w.create()
	w.await(healthy)
	w.patch(w.db, `{"metadata":{"annotations":{"example.com/paused":"true"}}}`)
	w.awaitEvent("Paused")
	must(t, live.Status().Patch(t.Context(), w.db, client.RawPatch(types.MergePatchType, []byte(`{"status":null}`)))) // as a restore does
	must(t, live.Delete(t.Context(), w.db))
	w.awaitGone(w.db)
	w.wantAtProvider(1, 0)
}

func TestLostDatabaseIsNotReplaced(t *testing.T) {
	w := newWorldWith(t, 2*time.Second)
	w.create()
	w.await(healthy)
	w.fake.Reset()
	w.await("Lost")
	must(t, live.Delete(t.Context(), w.db))
	w.awaitGone(w.db)
	w.wantAtProvider(0, 0)
}
