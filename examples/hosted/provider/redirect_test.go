// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package provider_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/wherry-dev/wherry/examples/hosted/provider"
)

// A redirect that turns a write into a GET is an error. Other redirects are followed, except for a
// creation.
func TestRedirectedWriteIsNoSuccess(t *testing.T) {
	for status, wantError := range map[int]bool{
		http.StatusMovedPermanently:  true,
		http.StatusFound:             true,
		http.StatusSeeOther:          true,
		http.StatusTemporaryRedirect: false,
		http.StatusPermanentRedirect: false,
	} {
		t.Run(http.StatusText(status), func(t *testing.T) {
			mux := http.NewServeMux()
			mux.Handle("/", http.RedirectHandler("/moved", status))
			mux.HandleFunc("/moved", func(w http.ResponseWriter, _ *http.Request) {
				_, _ = io.WriteString(w, "[]")
			})
			server := httptest.NewServer(mux)
			defer server.Close()
			c := &provider.Client{URL: server.URL, HTTP: server.Client()}
			account := c.Account([]byte("token"))

			for call, err := range map[string]error{
				"Create": account.Create(t.Context(), provider.Database{Name: "shop"}),
				"Update": account.Update(t.Context(), "1", provider.Database{Password: "new"}),
				"Delete": account.Delete(t.Context(), "1"),
			} {
				wantError := wantError || call == "Create" // a creation is never sent twice
				if (err != nil) != wantError {
					t.Errorf("%s: got %v, want an error: %t", call, err, wantError)
				}
				isFollowed := status < http.StatusTemporaryRedirect
				if isFollowed && provider.DidNothing(err) {
					t.Errorf("%s: DidNothing is true for %v, want false", call, err)
				}
			}
			if _, err := account.Find(t.Context(), "shop"); err != nil {
				t.Errorf("Find: got %v, want no error", err)
			}
		})
	}
}
