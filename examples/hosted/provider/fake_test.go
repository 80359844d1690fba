// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package provider_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/controller/external"
	"github.com/wherry-dev/wherry/examples/hosted/provider"
)

// A call for one database must not affect another, and an invalid request must change nothing.
func TestFakeKeepsDatabasesApart(t *testing.T) {
	ctx := t.Context()
	f := &provider.Fake{}
	server := httptest.NewServer(f)
	defer server.Close()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	account, err := provider.NewClient(&external.Session{
		URL:    server.URL,
		Secret: &corev1.Secret{Data: map[string][]byte{"token": []byte(provider.FakeToken)}},
		HTTP:   server.Client(),
		Header: http.Header{},
	})
	check(err)

	database := func(id, key string, gigabytes int, password string) *provider.Database {
		identity := external.Identity{ID: id, Key: key}
		return &provider.Database{Identity: identity, Gigabytes: gigabytes, Password: password}
	}
	// want lists the ID, key, tag (empty here), size, password (always empty), host and state.
	wantFound := func(key, want string) {
		t.Helper()
		found, err := account.Find(ctx, key)
		check(err)
		got := ""
		for _, db := range found {
			got += fmt.Sprint(*db)
		}
		if got != want {
			t.Errorf("found %q, want %q", got, want)
		}
	}

	// Unless the client escapes the key "a&b" in the URL, the lookup finds the database "a".
	check(account.Create(ctx, database("", "a", 1, "p")))
	wantFound("a&b", "")

	check(account.Create(ctx, database("", "a&b", provider.MaxGigabytes, "p")))
	wantFound("a&b", "{{db-2 a&b } 1000  db-2.provider.example.com creating}")

	// Resize changes both databases, but Delete and Update each change only one.
	f.Resize(7)
	first, second := database("db-1", "a", 7, ""), database("db-2", "a&b", 7, "")
	check(account.Delete(ctx, first))
	wantFound("a&b", "{{db-2 a&b } 7  db-2.provider.example.com available}")

	// An update without a password keeps the old one.
	check(account.Update(ctx, second, database("db-2", "a&b", 3, "q")))
	check(account.Update(ctx, second, database("db-2", "a&b", 2, "")))
	wantFound("a", "{{db-1 a } 7  db-1.provider.example.com deleting}")
	check(account.Delete(ctx, first))

	// That lookup has completed the deletion of db-1. The fake must reject each of these requests.
	type request struct{ method, path, body string }
	for r, want := range map[request]int{
		{"POST", "", `{"key":"c"}`}:                           http.StatusBadRequest,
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
	const want = "2 [{{db-2 a&b } 2 q db-2.provider.example.com modifying}]"
	if got := fmt.Sprint(f.Created(), f.Databases()); got != want {
		t.Errorf("the fake has %s, want %s", got, want)
	}
}
