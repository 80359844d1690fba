// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package external_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/wherry-dev/wherry/controller/external"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests manage a record at a provider that is shaped like Cloudflare's DNS. Users choose a
// record's name, lists come in pages, and the key and the tag must share a comment of 100 characters.

type wireRecord struct {
	ID, Name, Content, Comment string
	TTL                        int
}

type recordPage struct {
	Result     []wireRecord
	TotalPages int
}

// dnsService is the fake provider. It has no search, and returns one record on each page.
type dnsService struct {
	zones   map[string][]wireRecord
	created int
}

func (s *dnsService) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	zone, id, _ := strings.Cut(strings.TrimPrefix(req.URL.Path, "/zones/"), "/records")
	records := s.zones[zone]
	at := slices.IndexFunc(records, func(r wireRecord) bool { return "/"+r.ID == id })
	var sent wireRecord
	decode(req, &sent)

	switch {
	case !strings.HasPrefix(req.Header.Get("Authorization"), "Bearer "+token):
		http.Error(w, "Invalid API Token", http.StatusUnauthorized)
	case req.URL.Path == "/account":
		reply(w, "account-1")
	case req.Method == http.MethodGet:
		page, _ := strconv.Atoi(req.URL.Query().Get("page")) // the client always sends a number
		reply(w, recordPage{Result: records[min(page-1, len(records)):min(page, len(records))], TotalPages: len(records)})
	case len(sent.Comment) > 100:
		http.Error(w, "the comment exceeds 100 characters", http.StatusBadRequest)
	case req.Method == http.MethodPost && slices.ContainsFunc(records, func(r wireRecord) bool { return r.Name == sent.Name }):
		http.Error(w, "81057: the record already exists", http.StatusBadRequest)
	case req.Method == http.MethodPost:
		s.created++
		sent.ID, sent.TTL = fmt.Sprint("record-", s.created), 300
		s.zones[zone] = append(records, sent)
	case at < 0:
		http.NotFound(w, req)
	case req.Method == http.MethodPut:
		records[at] = sent
	default:
		s.zones[zone] = slices.Delete(records, at, at+1)
	}
}

type Record struct {
	external.Identity
	Name    string `json:"name"`
	Content string `json:"content"`
	TTL     int    `json:"ttl"` // chosen by the provider
}

func (r *Record) wire() wireRecord {
	return wireRecord{ID: r.ID, Name: r.Name, Content: r.Content, TTL: r.TTL, Comment: r.Key + " " + r.Cluster}
}

type dnsClient struct {
	*external.Session
	records string // the path of the zone's records
}

func (c dnsClient) Account(ctx context.Context) (id string, err error) {
	err = c.Do(ctx, http.MethodGet, "/account", nil, &id)
	return id, err
}

func (c dnsClient) Find(ctx context.Context, _ string) (found []*Record, err error) {
	for number, last := 1, 1; number <= last; number++ {
		var page recordPage
		if err := c.Do(ctx, http.MethodGet, fmt.Sprint(c.records, "?page=", number), nil, &page); err != nil {
			return found, err
		}

		last = page.TotalPages
		for _, r := range page.Result {
			key, cluster, _ := strings.Cut(r.Comment, " ")
			identity := external.Identity{ID: r.ID, Key: key, Cluster: cluster}
			found = append(found, &Record{Identity: identity, Name: r.Name, Content: r.Content, TTL: r.TTL})
		}
	}
	return found, nil
}

func (c dnsClient) Create(ctx context.Context, desired *Record) error {
	err := c.Do(ctx, http.MethodPost, c.records, desired.wire(), nil)
	if err != nil && strings.Contains(err.Error(), "81057") {
		return keep.Stalled("NameTaken", "%w", err)
	}
	return err
}

func (c dnsClient) Update(ctx context.Context, _, desired *Record) error {
	return c.Do(ctx, http.MethodPut, c.records+"/"+desired.ID, desired.wire(), nil)
}

func (c dnsClient) Delete(ctx context.Context, current *Record) error {
	return ignoreNotFound(c.Do(ctx, http.MethodDelete, c.records+"/"+current.ID, nil, nil))
}

func connectToDNS(_ context.Context, thing *Thing, s *external.Session) (external.Client[*Record], error) {
	token, err := s.Value("token")
	s.Header.Set("Authorization", "Bearer "+token)
	return dnsClient{s, "/zones/" + thing.Spec.Scope + "/records"}, err
}

func dnsReconciler() external.Reconciler[*Thing, *Record] {
	return external.Reconciler[*Thing, *Record]{
		Secret:   tokenSecret,
		Connect:  connectToDNS,
		Scope:    func(thing *Thing) string { return thing.Spec.Scope },
		Key:      shortKey,
		Recreate: true,
		Mutate: func(_ context.Context, thing *Thing, record *Record) error {
			record.Name, record.Content = thing.Spec.Name, thing.Spec.Value
			return nil
		},
	}
}

// foreignRecord was made by hand, so it has no key.
var foreignRecord = wireRecord{ID: "foreign", Name: "mail", Content: "192.0.2.9"}

// withDNS runs test on the zone "a", which has foreignRecord. The test may call start again.
func withDNS(t *testing.T, test func(*fixture, *dnsService)) {
	service := &dnsService{zones: map[string][]wireRecord{"a": {foreignRecord}}}
	inBubble(t, service, ThingSpec{Scope: "a", Name: "www", Value: "192.0.2.1"}, func(f *fixture) {
		start(f, dnsReconciler())
		test(f, service)
	})
}

func (s *dnsService) wantOnlyTheForeignRecord(t testing.TB) {
	t.Helper()
	if got := slices.Concat(s.zones["a"], s.zones["b"]); !slices.Equal(got, []wireRecord{foreignRecord}) {
		t.Errorf("got the records %+v, want only %+v", got, foreignRecord)
	}
}

func TestRecordIsCreatedRepairedAndDeleted(t *testing.T) {
	withDNS(t, func(f *fixture, service *dnsService) {
		f.reconcile("Reconciled")
		f.wantWrites("POST /zones/a/records")
		f.wantRequeue(5 * time.Minute)
		expect.Equal(f, "finalizers of the Secret", len(f.secret("token").Finalizers), 1)

		version := f.thing.ResourceVersion
		f.reconcile("Reconciled")
		f.wantWrites()
		expect.Equal(f, "resourceVersion after a poll", f.thing.ResourceVersion, version)

		// The update keeps the field that Mutate does not set.
		want := service.zones["a"][1]
		service.zones["a"][1].Content = "drifted"
		f.reconcile("Reconciled")
		expect.Equal(f, "the repaired record", service.zones["a"][1], want)

		service.zones["a"] = service.zones["a"][:1]
		time.Sleep(2 * createWait)
		f.reconcile("Reconciled")
		f.wantWrites("POST /zones/a/records")

		f.deleteThing()
		f.reconcile("Gone")
		service.wantOnlyTheForeignRecord(f)
		expect.Equal(f, "finalizers of the Secret", len(f.secret("token").Finalizers), 0)
	})
}

// Recreate must not apply in another zone, or the record in the first one would leak.
func TestRecordIsNotRecreatedInAnotherZone(t *testing.T) {
	withDNS(t, func(f *fixture, _ *dnsService) {
		f.reconcile("Reconciled")
		time.Sleep(2 * createWait)

		f.edit(func(spec *ThingSpec) { spec.Scope = "b" })

		f.reconcile("Lost")
		f.wantWrites()
	})
}

func TestTakenNameLeavesTheOtherRecordAlone(t *testing.T) {
	withDNS(t, func(f *fixture, service *dnsService) {
		f.edit(func(spec *ThingSpec) { spec.Name = foreignRecord.Name })
		f.reconcile("NameTaken")

		f.deleteThing()
		f.reconcile("Gone")
		service.wantOnlyTheForeignRecord(f)
	})
}

// An empty key would match foreignRecord, which would then be overwritten and deleted.
func TestEmptyKeyIsRefused(t *testing.T) {
	withDNS(t, func(f *fixture, _ *dnsService) {
		r := dnsReconciler()
		r.Key = func(string, *Thing) string { return "" }
		start(f, r)

		expect.Contains(f, "message", f.reconcile("NotConfigured"), "empty key")
		expect.Equal(f, "requests", len(f.requests), 0)
	})
}

func TestFailedPageIsNoEmptyLookup(t *testing.T) {
	withDNS(t, func(f *fixture, _ *dnsService) {
		f.reconcile("Reconciled")
		time.Sleep(2 * createWait)

		f.refuse("page=2", http.StatusBadGateway, "")

		f.reconcile("Retrying")
		f.wantWrites()
	})
}

func TestTwoRecordsWithTheKeyStall(t *testing.T) {
	withDNS(t, func(f *fixture, service *dnsService) {
		f.reconcile("Reconciled")

		// One record on two pages is no duplicate.
		service.zones["a"] = append(service.zones["a"], service.zones["a"][1])
		f.reconcile("Reconciled")

		service.zones["a"][2].ID = "twin"
		expect.Contains(f, "message", f.reconcile("Duplicate"), "twin")
		f.wantWrites()
	})
}
