// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package external_test

import (
	"net/http"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/controller/controllerutil"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests cover the release that replaces a hand-written controller. Its resources have no keys
// yet, so Import returns the ID from the status.

func hasIDInStatus(thing *Thing) bool { return thing.Status.ID != "" }

func importFromStatus(r *roleReconciler) { r.Import, r.Known = idInStatus, hasIDInStatus }

// inherit gives the Thing the finalizer and the ID that the hand-written controller has left.
func (f *fixture) inherit(id string) {
	f.Helper()
	f.thing.Finalizers = []string{"example.com/thing"}
	f.must(f.client.Update(f.Context(), f.thing))
	f.thing.Status.ID = id
	f.must(f.client.Status().Update(f.Context(), f.thing))
}

// withInheritedRecord runs test with a Thing whose status has the ID of foreignRecord.
func withInheritedRecord(t *testing.T, test func(*fixture, *dnsService)) {
	withIDs(t, func(f *fixture, service *dnsService) {
		r := reconcilerWithID()
		r.Import, r.Known = idInStatus, hasIDInStatus
		start(f, r)
		f.add("inherited", ThingSpec{Scope: "a", Name: foreignRecord.Name, Value: foreignRecord.Content})
		f.inherit(foreignRecord.ID)
		test(f, service)
	})
}

// A deletion must not report success while the object's resource still exists.
func TestDeletionBeforeTheKeyIsWrittenStalls(t *testing.T) {
	for name, before := range map[string]func(*fixture){
		"no attempt":        func(*fixture) {},
		"a refused write":   func(f *fixture) { f.refuse("PUT", http.StatusUnprocessableEntity, ""); f.reconcile("Refused") },
		"an unknown result": func(f *fixture) { f.refuse("PUT", http.StatusInternalServerError, ""); f.reconcile("Retrying") },
	} {
		t.Run(name, func(t *testing.T) {
			withInheritedRecord(t, func(f *fixture, service *dnsService) {
				before(f)
				f.deleteThing()
				sleepPastCreateWait()
				expect.Contains(f, "message", f.reconcile("Taken"), `"foreign" has not been imported`)

				f.edit(func(spec *ThingSpec) { spec.Retain = true })
				f.reconcile("Gone")
				service.wantOnlyTheForeignRecord(f)
			})
		})
	}
}

// An import that can't succeed leaves the resource without the key too.
func TestDeletionAfterAnImpossibleImportStalls(t *testing.T) {
	for reason, change := range map[string]func(*wireRecord){
		"Taken":    func(record *wireRecord) { record.Comment = "managed-by-old" },
		"NotFound": func(record *wireRecord) { record.ID = strings.ToUpper(record.ID) },
	} {
		t.Run(reason, func(t *testing.T) {
			withInheritedRecord(t, func(f *fixture, service *dnsService) {
				change(&service.zones["a"][0])
				f.reconcile(reason)
				f.deleteThing()
				expect.Contains(f, "message", f.reconcile("Taken"), "has not been imported")
				f.wantWrites()
			})
		})
	}
}

// A lookup that fails or can't be sent says nothing about the resource, so it must not end the deletion either.
func TestDeletionBeforeTheKeyIsWrittenOutlastsFailures(t *testing.T) {
	for reason, fail := range map[string]func(*fixture){
		"Refused":       func(f *fixture) { f.refuse("GET", http.StatusForbidden, "") },
		"Retrying":      func(f *fixture) { f.refuse("GET", http.StatusServiceUnavailable, "") },
		"SecretMissing": func(f *fixture) { f.must(f.client.Delete(f.Context(), f.secret("token"))) },
	} {
		t.Run(reason, func(t *testing.T) {
			withInheritedRecord(t, func(f *fixture, _ *dnsService) {
				fail(f)
				f.deleteThing()
				sleepPastCreateWait()
				f.reconcile(reason)

				f.edit(func(spec *ThingSpec) { spec.Retain = true })
				f.reconcile("Gone")
			})
		})
	}
}

func TestDeletionBeforeTheKeyIsWrittenCanEnd(t *testing.T) {
	for name, remedy := range map[string]func(*fixture, *dnsService){
		"deleted by hand": func(_ *fixture, service *dnsService) { clear(service.zones) },
		"given the key": func(f *fixture, service *dnsService) {
			service.zones["a"][0].Comment = shortKey("berlin", f.thing) + " " + clusterUID
		},
	} {
		t.Run(name, func(t *testing.T) {
			withInheritedRecord(t, func(f *fixture, service *dnsService) {
				f.deleteThing()
				f.reconcile("Taken")

				remedy(f, service)
				f.reconcile("Gone")
				expect.Equal(f, "records", len(service.zones["a"]), 0)
			})
		})
	}
}

// This client's Get returns an empty role for one that is gone, which every other lookup accepts too.
func TestEmptyAnswerDoesNotBlockTheDeletion(t *testing.T) {
	withRole(t, importFromStatus, func(f *fixture, _ *roleServer) {
		f.inherit("gone")
		f.deleteThing()
		f.reconcile("Gone")
	})
}

// An observer has an ID in its status too, so Known can be true although the resource was never its own.
// Its deletion must spare that resource, and one with its key that a predecessor has retained.
func TestKnownNeverDeletesWhatAnObjectHasOnlyObserved(t *testing.T) {
	withIDs(t, func(f *fixture, service *dnsService) {
		r := reconcilerWithID()
		r.Known = hasIDInStatus
		start(f, r)
		f.add("observer", importing)
		retained := wireRecord{ID: "retained", Name: "earlier", Comment: shortKey("berlin", f.thing) + " " + clusterUID}
		service.zones["a"] = append(service.zones["a"], retained)
		f.edit(func(spec *ThingSpec) { spec.Observe = true })
		f.reconcile("Observed")

		f.edit(func(spec *ThingSpec) { spec.Observe = false })
		f.deleteThing()
		f.reconcile("Taken")
		f.edit(func(spec *ThingSpec) { spec.Import = "another" })
		f.reconcile("Gone")
		expect.Equal(f, "records", service.zones["a"], []wireRecord{foreignRecord, retained})
	})
}

// The earlier controller's Secret may be out of date, so a person must confirm the password in use.
func TestInheritedSecretNeverReplacesThePasswordInUse(t *testing.T) {
	withRole(t, importFromStatus, func(f *fixture, server *roleServer) {
		server.roles["legacy"] = Role{ID: "legacy", Password: "in use"}
		f.inherit("legacy")
		secret := &corev1.Secret{Namespace: "shop", Name: "one-password", Data: map[string][]byte{"password": []byte("earlier")}}
		f.must(controllerutil.SetControllerReference(f.thing, secret, f.client.Scheme()))
		f.must(f.client.Create(f.Context(), secret))
		f.reconcile("PasswordMissing")

		f.must(f.client.Delete(f.Context(), f.secret("one-password")))
		f.setSecret("one-password", "password", "in use")
		f.reconcile("Reconciled")
		expect.Equal(f, "key", server.roles["legacy"].Key, "berlin/shop/one")
		expect.Equal(f, "password", server.roles["legacy"].Password, "in use")
	})
}
