// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package hosted_test

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/examples/hosted/provider"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// runCommandInStatus carries out the kubectl annotate command with which the Ready message ends.
func (f *fixture) runCommandInStatus() {
	f.Helper()
	message := meta.FindStatusCondition(f.db.Status.Conditions, "Ready").Message
	command := "kubectl annotate database.hosted.example.com shop -n " + f.db.Namespace + " --overwrite "
	_, annotation, found := strings.Cut(message, command)
	if !found {
		f.Fatalf("got the message %q, want one with %q", message, command)
	}
	key, value, _ := strings.Cut(annotation, "=")
	f.mergePatch(f.db, `{"metadata":{"annotations":{"`+key+`":"`+value+`"}}}`)
}

// sendByHand sends a request to the provider, as a person might.
func (f *fixture) sendByHand(method, path, body string) {
	req := httptest.NewRequest(method, path, strings.NewReader(body))
	req.Header.Set("Authorization", "Bearer "+provider.FakeToken)
	f.fake.ServeHTTP(httptest.NewRecorder(), req)
}

// replaceInCreations edits the body of each creation before the provider sees it.
func (f *fixture) replaceInCreations(old, with string) {
	f.interceptRequests(func(_ http.ResponseWriter, req *http.Request) bool {
		if req.Method == http.MethodPost {
			body, _ := io.ReadAll(req.Body) // without it, the creation is refused and the test fails
			req.Body = io.NopCloser(bytes.NewReader(bytes.Replace(body, []byte(old), []byte(with), 1)))
		}
		return false
	})
}

// The way out of a blocked deletion works in a terminating namespace, where no Secret can be created.
func TestDeletionWaitsForForcedOutCredentials(t *testing.T) {
	for _, wayOut := range []string{"forget", "Retain"} {
		t.Run(wayOut, func(t *testing.T) {
			f := newFixture(t)
			f.createDatabase()
			f.awaitReadyReason("Reconciled")
			harness.Must(t, live.Delete(t.Context(), f.credentials))
			f.mergePatch(f.credentials, `{"metadata":{"finalizers":null}}`)
			f.awaitReadyReason("SecretMissing")

			namespace := &corev1.Namespace{ObjectMeta: ctrl.ObjectMeta{Name: f.db.Namespace}}
			harness.Must(t, live.Delete(t.Context(), f.db), live.Delete(t.Context(), namespace))
			f.awaitReadyReason("SecretMissing")
			if wayOut == "forget" {
				f.runCommandInStatus()
			} else {
				f.mergePatch(f.db, `{"spec":{"deletionPolicy":"Retain"}}`)
			}

			f.awaitGone(f.db)
			f.expectAtProvider(databases{created: 1, remaining: 1})
		})
	}
}

// A corrected token wakes a blocked deletion, whose next retry is an hour away.
func TestNewTokenWakesADeletion(t *testing.T) {
	f := newFixture(t)
	f.createDatabase()
	f.awaitReadyReason("Reconciled")
	f.interceptRequests(func(res http.ResponseWriter, req *http.Request) bool {
		if req.Header.Get("Authorization") != "Bearer blocked" {
			return false
		}
		res.Header().Set("Retry-After", "3600")
		res.WriteHeader(http.StatusTooManyRequests)
		return true
	})
	f.mergePatch(f.credentials, `{"stringData":{"token":"blocked"}}`)
	f.awaitReadyReason("Retrying")

	// A new operator has tracked no read from before the deletion.
	f.stopOperator()
	harness.Must(t, live.Delete(t.Context(), f.db))
	f.startOperator(f.url)
	f.awaitReadyReason("Retrying")

	f.mergePatch(f.credentials, `{"stringData":{"token":"`+provider.FakeToken+`"}}`)
	f.awaitGone(f.db)
	f.expectAtProvider(databases{created: 1, remaining: 0})
}

// An empty lookup at another URL neither creates a second database there, nor ends the deletion.
func TestDeletionWaitsAtAnotherURL(t *testing.T) {
	f := newFixtureWithCreateWait(t, time.Second)
	f.createDatabase()
	f.awaitReadyReason("Reconciled")
	var other provider.Fake
	server := httptest.NewServer(&other)
	t.Cleanup(server.Close)

	f.stopOperator()
	f.startOperator(server.URL)
	f.awaitReadyReason("Lost")
	harness.Must(t, live.Delete(t.Context(), f.db))
	f.awaitReadyReason("Lost")

	f.stopOperator()
	f.startOperator(f.url)
	f.awaitGone(f.db)
	f.expectAtProvider(databases{created: 1, remaining: 0})
	expect.Equal(t, "creations at the other URL", other.Created(), 0)
}

func TestDatabaseOfAnotherCluster(t *testing.T) {
	stall := func(t *testing.T) *fixture {
		t.Helper()
		f := newFixture(t)
		theirs := `{"key":"test.` + f.db.Namespace + `.shop","cluster":"other-1","gigabytes":10,"password":"theirs"}`
		f.sendByHand(http.MethodPost, "/databases", theirs)

		f.createDatabase()
		f.awaitReadyReason("OtherCluster")
		return f
	}

	t.Run("is left by a deletion", func(t *testing.T) {
		f := stall(t)
		f.deleteDatabaseAndWait()

		expect.Contains(t, "event", f.awaitEvent("OtherCluster"), "belongs to the cluster other-")
		f.expectAtProvider(databases{created: 1, remaining: 1})
	})
	t.Run("can be moved", func(t *testing.T) {
		f := stall(t)
		f.runCommandInStatus()
		f.awaitReadyReason("PasswordMissing")
		expect.Equal(t, "password without its Secret", f.fake.Databases()[0].Password, "theirs")

		byHand := &corev1.Secret{Namespace: f.db.Namespace, Name: "shop-password", StringData: map[string]string{"password": "ours"}}
		harness.Must(t, live.Create(t.Context(), byHand))
		f.awaitReadyReason("Reconciled")
		expect.Equal(t, "password", f.fake.Databases()[0].Password, "ours")

		var kubeSystem corev1.Namespace
		harness.Must(t, live.Get(t.Context(), client.ObjectKey{Name: "kube-system"}, &kubeSystem))
		expect.Equal(t, "tag", f.fake.Databases()[0].Cluster, string(kubeSystem.UID))
		f.awaitConnection()
	})
}

// A copy from a snapshot has the original's key, so only the ID in the status tells them apart.
func TestDeletionSparesACopyWhoseOriginalIsGone(t *testing.T) {
	f := newFixtureWithCreateWait(t, time.Second)
	f.createDatabase()
	f.awaitReadyReason("Reconciled")
	f.stopOperator()
	time.Sleep(f.createWait + time.Second) // until then, the status may lag behind a new database

	original := f.fake.Databases()[0]
	f.sendByHand(http.MethodPost, "/databases", `{"key":"`+original.Key+`","cluster":"`+original.Cluster+`","password":"old"}`)
	f.sendByHand(http.MethodDelete, "/databases/"+original.ID, "")
	f.sendByHand(http.MethodGet, "/databases?key="+original.Key, "") // completes the deletion
	harness.Must(t, live.Delete(t.Context(), f.db))

	f.startOperator(f.url)
	f.awaitReadyReason("Duplicate")
	f.expectAtProvider(databases{created: 2, remaining: 1})
}

func TestProviderChangesTheName(t *testing.T) {
	f := newFixtureWithCreateWait(t, time.Second)
	f.replaceInCreations(`"key":"test.`, `"key":"`)
	f.createDatabase()

	f.awaitReadyReason("NotShown")
	f.awaitMoreRequests(3)

	f.expectAtProvider(databases{created: 1, remaining: 1})
}

func TestIgnoredUpdateIsNotReady(t *testing.T) {
	f := newFixture(t)
	f.createDatabase()
	f.awaitReadyReason("Reconciled")

	f.interceptRequests(func(_ http.ResponseWriter, req *http.Request) bool { return req.Method == http.MethodPut })
	f.mergePatch(f.db, `{"spec":{"gigabytes":20}}`)
	f.awaitReadyReason("Retrying")

	f.interceptRequests(nil)
	f.awaitReadyReason("Reconciled")
}
