// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package provider_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/examples/hosted/provider"
)

func TestFakeKeepsDatabasesApart(t *testing.T) {
	f, ctx := &provider.Fake{}, t.Context()
	account := clientOf(f.ServeHTTP).Account([]byte(provider.FakeToken))
	find := func(earlier error, name, want string) {
		t.Helper()
		found, err := account.Find(ctx, name)
		if fmt.Sprint(found) != want || errors.Join(earlier, err) != nil {
			t.Errorf("found %v, want %s; errors: %v, %v", found, want, earlier, err)
		}
	}
	find(account.Create(ctx, provider.Database{Name: "a", Gigabytes: 1, Password: "p"}), "a&b", "<nil>")
	err := account.Create(ctx, provider.Database{Name: "a&b", Gigabytes: provider.MaxGigabytes, Password: "p"})
	find(err, "a&b", "&{db-2 a&b 1000  db-2.provider.example.com creating}")
	f.Resize(7)
	find(account.Delete(ctx, "db-1"), "a&b", "&{db-2 a&b 7  db-2.provider.example.com available}")
	err = account.Update(ctx, "db-2", provider.Database{Gigabytes: 2, Password: "q"})
	find(err, "a", "&{db-1 a 7  db-1.provider.example.com deleting}")

	for request, want := range map[[3]string]int{
		{"POST", "", `{"name":"c"}`}:                          http.StatusBadRequest,
		{"PUT", "/db-2", `{"password":"p","gigabytes":"1"}`}:  http.StatusBadRequest,
		{"PUT", "/db-2", `{"password":"p","gigabytes":1001}`}: http.StatusBadRequest,
		{"DELETE", "/db-1"}:                                   http.StatusNotFound,
		{"PATCH", "/db-2"}:                                    http.StatusMethodNotAllowed,
	} {
		req, answer := httptest.NewRequest(request[0], "/databases"+request[1], strings.NewReader(request[2])), httptest.NewRecorder()
		req.Header.Set("Authorization", "Bearer "+provider.FakeToken)
		f.ServeHTTP(answer, req)
		if answer.Code != want {
			t.Errorf("%s: got %d, want %d", request, answer.Code, want)
		}
	}
	if got, want := fmt.Sprint(f.Created(), f.Databases()), "2 [{db-2 a&b 2 q db-2.provider.example.com available}]"; got != want {
		t.Errorf("the fake has %s, want %s", got, want)
	}
}
