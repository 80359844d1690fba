// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package provider_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/examples/hosted/provider"
)

// A call for one database must not affect another, and an invalid request must change nothing.
func TestFakeKeepsDatabasesApart(t *testing.T) {
	ctx := t.Context()
	f := &provider.Fake{}
	account := clientOf(f.ServeHTTP).Account([]byte(provider.FakeToken))
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Error(err)
		}
	}
	// want lists the ID, name, size, password (always empty), host, state and tag (empty here).
	wantFound := func(name, want string) {
		t.Helper()
		found, err := account.Find(ctx, name)
		if fmt.Sprint(found) != want || err != nil {
			t.Errorf("found %v, want %s; error: %v", found, want, err)
		}
	}

	// Unless the client escapes the name "a&b" in the URL, the lookup finds the database "a".
	check(account.Create(ctx, provider.Database{Name: "a", Gigabytes: 1, Password: "p"}))
	wantFound("a&b", "<nil>")

	largest := provider.Database{Name: "a&b", Gigabytes: provider.MaxGigabytes, Password: "p"}
	check(account.Create(ctx, largest))
	wantFound("a&b", "&{db-2 a&b 1000  db-2.provider.example.com creating }")

	// Resize changes both databases, but Delete and Update each change only one.
	f.Resize(7)
	check(account.Delete(ctx, "db-1"))
	wantFound("a&b", "&{db-2 a&b 7  db-2.provider.example.com available }")

	check(account.Update(ctx, "db-2", provider.Database{Gigabytes: 2, Password: "q"}))
	wantFound("a", "&{db-1 a 7  db-1.provider.example.com deleting }")

	// That lookup has completed the deletion of db-1. The fake must reject each of these requests.
	type request struct{ method, path, body string }
	for r, want := range map[request]int{
		{"POST", "", `{"name":"c"}`}:                          http.StatusBadRequest,
		{"PUT", "/db-2", `{"password":"p","gigabytes":"1"}`}:  http.StatusBadRequest,
		{"PUT", "/db-2", `{"password":"p","gigabytes":1001}`}: http.StatusBadRequest,
		{"DELETE", "/db-1", ""}:                               http.StatusNotFound,
		{"PATCH", "/db-2", ""}:                                http.StatusMethodNotAllowed,
	} {
		req := httptest.NewRequest(r.method, "/databases"+r.path, strings.NewReader(r.body))
		req.Header.Set("Authorization", "Bearer "+provider.FakeToken)
		response := httptest.NewRecorder()

		f.ServeHTTP(response, req)

		if response.Code != want {
			t.Errorf("%s: got %d, want %d", r, response.Code, want)
		}
	}

	// Two databases were created, and the second is left as Update has set it.
	const want = "2 [{db-2 a&b 2 q db-2.provider.example.com available }]"
	if got := fmt.Sprint(f.Created(), f.Databases()); got != want {
		t.Errorf("the fake has %s, want %s", got, want)
	}
}
