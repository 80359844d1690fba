// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package external_test

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/controller/external"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests are about lookups that show a resource in an unexpected way.

// An aliasServer also finds the role "seven" by other spellings and by its name.
type aliasServer struct {
	*roleServer
	echoesID bool // Get returns the ID that it was asked for
}

func (s aliasServer) Get(ctx context.Context, id string) (*Role, error) {
	role, err := s.roleServer.Get(ctx, "seven")
	if s.echoesID {
		role.ID = id
	}
	return role, err
}

func (s aliasServer) Update(ctx context.Context, current, desired *Role) error {
	return s.roleServer.Update(ctx, current, &Role{ID: "seven", Key: desired.Key, Cluster: desired.Cluster})
}

func withAliasServer(t *testing.T, echoesID bool, test func(*fixture, *roleServer)) {
	var c external.Client[*Role]
	withRole(t, func(r *roleReconciler) {
		connectTo(&c)(r)
		withImport(r)
		r.Observe = func(thing *Thing) bool { return thing.Spec.Observe }
		r.Password, r.SentVersion = nil, nil
	}, func(f *fixture, server *roleServer) {
		c, server.roles["seven"] = aliasServer{server, echoesID}, Role{ID: "seven"}
		test(f, server)
	})
}

func TestImportByNameIsToldTheID(t *testing.T) {
	for echoesID, reason := range map[bool]string{false: "NotFound", true: "Refused"} {
		withAliasServer(t, echoesID, func(f *fixture, _ *roleServer) {
			f.edit(func(spec *ThingSpec) { spec.Import = "admins" })
			expect.Contains(f, "message", f.reconcile(reason), `the ID "seven"`)

			f.edit(func(spec *ThingSpec) { spec.Import = "seven" })
			f.reconcile("Reconciled")
		})
	}
}

func TestOneResourceNeverCountsAsTwo(t *testing.T) {
	for id, reason := range map[string]string{"SEVEN": "Reconciled", "admins": "Retrying"} {
		withAliasServer(t, true, func(f *fixture, server *roleServer) {
			f.edit(func(spec *ThingSpec) { spec.Import = "seven" })
			f.reconcile("Reconciled")
			f.thing.Status.ID = id
			f.must(f.client.Status().Update(f.Context(), f.thing))

			message := f.reconcile(reason)
			expect.Equal(f, id+": advises a deletion", strings.Contains(message, "delete"), false)
			expect.Equal(f, id+": gives the provider's ID", f.thing.Status.ID == "seven" || strings.Contains(message, `"seven"`), true)
			expect.Equal(f, "roles", server.ids(), []string{"seven"})
		})
	}
}

func TestImportInAnotherCaseIsManagedAndDeleted(t *testing.T) {
	withAliasServer(t, true, func(f *fixture, server *roleServer) {
		f.edit(func(spec *ThingSpec) { spec.Import = "SEVEN" })
		f.reconcile("Reconciled")
		expect.Equal(f, "ID", f.thing.Status.ID, "seven")

		f.deleteThing()
		f.reconcile("Gone")
		expect.Equal(f, "roles", server.ids(), nil)
	})
}

// listGetter has no request for one record, so its Get reads the paged list too.
type listGetter struct{ dnsClient }

func (c listGetter) Get(ctx context.Context, id string) (*Record, error) {
	all, err := c.Find(ctx, "")
	for _, record := range all {
		if record.ID == id {
			return record, nil
		}
	}
	return nil, err
}

// When a namespace is deleted, the operator's own deletions shrink the list during the search and the Get.
func TestGetDuringOtherDeletionsProvesNothing(t *testing.T) {
	r := reconcilerWithID()
	r.Connect = func(ctx context.Context, thing *Thing, s *external.Session) (external.Client[*Record], error) {
		c, err := connectToDNS(ctx, thing, s)
		return listGetter{c.(dnsClient)}, err
	}
	testLookupsDuringOtherDeletions(t, r)
}

// A Monitor chooses the type of its settings when it is decoded.
type Monitor struct {
	external.Identity
	Settings any `json:"settings"`
}

type PingSettings struct{ Seconds, Attempts int }

func (m *Monitor) UnmarshalJSON(data []byte) error {
	type plain Monitor
	m.Settings = &PingSettings{}
	return json.Unmarshal(data, (*plain)(m))
}

// oneMonitor is a provider that stores one monitor as JSON.
type oneMonitor struct {
	external.Client[*Monitor]
	stored  []byte
	updates int
}

func (*oneMonitor) Account(context.Context) (string, error) { return "account-1", nil }

func (p *oneMonitor) Find(context.Context, string) (found []*Monitor, err error) {
	err = json.Unmarshal(p.stored, &found)
	return found, err
}

func (p *oneMonitor) Update(_ context.Context, _, desired *Monitor) (err error) {
	p.updates++
	p.stored, err = json.Marshal([]*Monitor{desired})
	return err
}

func TestFieldOfTypeAnyKeepsItsType(t *testing.T) {
	inBubble(t, nil, ThingSpec{}, func(f *fixture) {
		provider := &oneMonitor{stored: []byte(`[{"id":"1","key":"berlin/shop/one","cluster":"` + clusterUID + `","settings":{}}]`)}
		start(f, external.Reconciler[*Thing, *Monitor]{
			Connect: func(context.Context, *Thing, *external.Session) (external.Client[*Monitor], error) {
				return provider, nil
			},
			Mutate: func(_ context.Context, _ *Thing, m *Monitor) error {
				settings, ok := m.Settings.(*PingSettings)
				if !ok {
					f.Fatalf("got settings of the type %T, want *PingSettings", m.Settings)
				}
				settings.Seconds = 60 // this must not reach the original, or no update would be sent
				return nil
			},
		})

		f.reconcile("Reconciled")
		f.reconcile("Reconciled")
		expect.Equal(f, "updates", provider.updates, 1)
	})
}

// Where IDs are case-sensitive, as names and short random IDs often are, a copy can differ only in case.
func TestIDsThatDifferInCaseAreTwoResources(t *testing.T) {
	withRole(t, func(r *roleReconciler) { r.Password, r.SentVersion = nil, nil }, func(f *fixture, server *roleServer) {
		server.roles["a0x"] = Role{ID: "a0x", Key: "berlin/shop/one", Cluster: clusterUID}
		f.reconcile("Reconciled")
		sleepPastCreateWait()

		server.roles["a0X"] = Role{ID: "a0X", Key: "berlin/shop/one", Cluster: clusterUID}
		expect.Equal(f, "the reason with a copy", f.step().Reason, "Duplicate")
		f.deleteThing()
		expect.Equal(f, "the reason of the deletion", f.step().Reason, "Duplicate")
		expect.Equal(f, "roles", server.ids(), []string{"a0X", "a0x"})
	})
}
