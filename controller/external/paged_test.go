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

	"github.com/wherry-dev/wherry/controller/external"
)

// pagedService is a provider for many resources. It returns ten on each page, and can also search.
type pagedService struct {
	records []*Record
	created int
}

const pageSize = 10

func (s *pagedService) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	id, query := strings.TrimPrefix(req.URL.Path, "/records/"), req.URL.Query()
	at := slices.IndexFunc(s.records, func(r *Record) bool { return r.ID == id || r.Key == query.Get("key") })
	switch {
	case query.Has("page"):
		page, _ := strconv.Atoi(query.Get("page")) // the client always sends a number
		reply(w, s.records[min(page*pageSize, len(s.records)):min((page+1)*pageSize, len(s.records))])
	case query.Has("key"):
		reply(w, s.records[max(at, 0):at+1])
	case req.Method == http.MethodPost:
		var record Record
		decode(req, &record)
		s.created++
		record.ID = fmt.Sprint(s.created)
		s.records = append(s.records, &record)
	case at < 0:
		http.NotFound(w, req)
	case req.Method == http.MethodDelete:
		s.records = slices.Delete(s.records, at, at+1)
	default:
		reply(w, s.records[at])
	}
}

type pagedClient struct {
	dnsClient
	canSearch bool
}

func (pagedClient) Account(context.Context) (string, error) { return "account-1", nil }

func (c pagedClient) Find(ctx context.Context, key string) (found []*Record, err error) {
	if c.canSearch {
		err = c.Do(ctx, http.MethodGet, "/records?key="+key, nil, &found)
		return found, err
	}
	for number := 0; err == nil && len(found) == number*pageSize; number++ {
		var page []*Record
		err = c.Do(ctx, http.MethodGet, fmt.Sprint("/records?page=", number), nil, &page)
		found = append(found, page...)
	}
	return found, err
}

func (c pagedClient) Get(ctx context.Context, id string) (found *Record, err error) {
	err = c.Do(ctx, http.MethodGet, "/records/"+id, nil, &found)
	return found, err
}

func (c pagedClient) Create(ctx context.Context, desired *Record) error {
	return c.Do(ctx, http.MethodPost, "/records", desired, nil)
}

func pagedReconciler(canSearch bool) external.Reconciler[*Thing, *Record] {
	return external.Reconciler[*Thing, *Record]{
		Connect: func(_ context.Context, _ *Thing, s *external.Session) (external.Client[*Record], error) {
			return pagedClient{dnsClient{s, "/records"}, canSearch}, nil
		},
		Mutate:    func(context.Context, *Thing, *Record) error { return nil },
		SetStatus: func(_ context.Context, thing *Thing, record *Record) error { thing.Status.ID = record.ID; return nil },
	}
}

func (f *fixture) addMany(count int) (things []*Thing) {
	for i := range count {
		things = append(things, f.add(fmt.Sprint("thing-", i), ThingSpec{}))
	}
	return things
}
