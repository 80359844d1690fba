// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package external_test

import (
	"net/http"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/controller/controllerutil"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests cover the release that replaces a hand-written controller. Its resources have no keys
// yet, so Import returns the ID from the status.

func hasIDInStatus(thing *Thing) bool { return thing.Status.ID != "" }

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
				message := f.reconcile("Taken")
				expect.Contains(f, "message", message, `"foreign" lacks this object's key`)

				f.runCommandIn(message)
				f.reconcile("Gone")
				service.wantOnlyTheForeignRecord(f)
			})
		})
	}
}

// A failed lookup says nothing about the resource, so it must not end the deletion either.
func TestDeletionBeforeTheKeyIsWrittenOutlastsFailures(t *testing.T) {
	for code, reason := range map[int]string{http.StatusForbidden: "Refused", http.StatusServiceUnavailable: "Retrying"} {
		withInheritedRecord(t, func(f *fixture, _ *dnsService) {
			f.refuse("GET", code, "")
			f.deleteThing()
			sleepPastCreateWait()
			f.reconcile(reason)
		})
	}
}

func TestDeletionBeforeTheKeyIsWrittenCanEnd(t *testing.T) {
	for name, tc := range map[string]struct {
		remedy      func(*fixture, *dnsService)
		wantRecords int
	}{
		"retained": {func(f *fixture, _ *dnsService) { f.edit(func(spec *ThingSpec) { spec.Retain = true }) }, 1},
		"deleted by hand": {func(f *fixture, service *dnsService) {
			clear(service.zones)
			f.runCommandIn(f.reconcile("Lost")) // nothing records the account, so an empty lookup proves nothing
		}, 0},
		"given the key": {func(f *fixture, service *dnsService) {
			service.zones["a"][0].Comment = shortKey("berlin", f.thing) + " " + clusterUID
		}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			withInheritedRecord(t, func(f *fixture, service *dnsService) {
				f.deleteThing()
				sleepPastCreateWait()
				f.reconcile("Taken")

				tc.remedy(f, service)
				f.reconcile("Gone")
				expect.Equal(f, "records", len(service.zones["a"]), tc.wantRecords)
			})
		})
	}
}

// The status names the object's resource, so another one with the key is not the object's to delete.
func TestDeletionBeforeTheKeyIsWrittenSparesOtherResources(t *testing.T) {
	for name, tc := range map[string]struct {
		tag                string
		hasFailed, hasGone bool
		reason             string
	}{
		"a predecessor's":                 {tag: clusterUID, reason: "Taken"},
		"another cluster's":               {tag: "other", reason: "Taken"},
		"after a failed write":            {tag: clusterUID, hasFailed: true, reason: "Taken"},
		"the object's own is gone":        {tag: clusterUID, hasGone: true, reason: "Duplicate"},
		"it is gone after a failed write": {tag: clusterUID, hasFailed: true, hasGone: true, reason: "Duplicate"},
	} {
		t.Run(name, func(t *testing.T) {
			withInheritedRecord(t, func(f *fixture, service *dnsService) {
				if tc.hasFailed {
					f.refuse("PUT", http.StatusInternalServerError, "")
					f.reconcile("Retrying")
				}
				if tc.hasGone {
					clear(service.zones)
				}
				other := wireRecord{ID: "other", Name: "earlier", Comment: shortKey("berlin", f.thing) + " " + tc.tag}
				service.zones["a"] = append(service.zones["a"], other)

				f.deleteThing()
				f.reconcile(tc.reason)
				f.wantWrites()
			})
		})
	}
}

// An observer has an ID in its status too, so Known can be true although the resource was never its own.
func TestKnownNeverDeletesWhatAnObjectHasOnlyObserved(t *testing.T) {
	withIDs(t, func(f *fixture, service *dnsService) {
		r := reconcilerWithID()
		r.Known = hasIDInStatus
		start(f, r)
		f.add("observer", importing)
		f.edit(func(spec *ThingSpec) { spec.Observe = true })
		f.reconcile("Observed")

		f.edit(func(spec *ThingSpec) { spec.Observe = false })
		f.deleteThing()
		f.runCommandIn(f.reconcile("Taken"))
		f.reconcile("Gone")
		service.wantOnlyTheForeignRecord(f)
	})
}

// inheritPassword creates the Secret that the hand-written controller has made for the Thing.
func (f *fixture) inheritPassword(password string) {
	f.Helper()
	secret := &corev1.Secret{Namespace: "shop", Name: "one-password", Data: map[string][]byte{"password": []byte(password)}}
	f.must(controllerutil.SetControllerReference(f.thing, secret, f.client.Scheme()))
	f.must(f.client.Create(f.Context(), secret))
}

// The object's own Secret holds the password in use, so the import must not ask for another.
func TestImportFromTheStatusKeepsTheObjectsPassword(t *testing.T) {
	fromStatus := func(r *roleReconciler) { r.Import, r.Known = idInStatus, hasIDInStatus }
	withRole(t, fromStatus, func(f *fixture, server *roleServer) {
		server.roles["legacy"] = Role{ID: "legacy", Password: "in use"}
		f.inherit("legacy")
		f.inheritPassword("in use")

		f.reconcile("Reconciled")
		expect.Equal(f, "key", server.roles["legacy"].Key, "berlin/shop/one")
		expect.Equal(f, "password", server.roles["legacy"].Password, "in use")
		expect.Equal(f, "the stored password", f.password(), "in use")
		expect.Equal(f, "owners", len(f.secret("one-password").OwnerReferences), 0)
	})
}

// Observing replaces the ID in the status, so the object's Secret is then for another resource.
func TestInheritedPasswordNeverReachesAnObservedResource(t *testing.T) {
	withObserve := func(r *roleReconciler) {
		withImport(r)
		r.Observe, r.Known = func(thing *Thing) bool { return thing.Spec.Observe }, hasIDInStatus
	}
	withRole(t, withObserve, func(f *fixture, server *roleServer) {
		server.roles["other"] = Role{ID: "other", Password: "in use"}
		f.inherit("legacy")
		f.inheritPassword("earlier")
		f.edit(func(spec *ThingSpec) { spec.Import, spec.Observe = "other", true })
		f.reconcile("Observed")

		f.edit(func(spec *ThingSpec) { spec.Observe = false })
		f.reconcile("PasswordMissing")
		expect.Equal(f, "password", server.roles["other"].Password, "in use")
	})
}
