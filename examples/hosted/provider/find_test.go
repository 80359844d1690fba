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

// json.Unmarshal fills in the name, although it fails on the size. Find must not return that
// half-decoded database, or the operator could take its size for 0.
func TestFindRejectsAPartlyDecodedAnswer(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, err := io.WriteString(w, `[{"name":"db","gigabytes":"ten"}]`)
		if err != nil {
			t.Error(err)
		}
	}))
	defer server.Close()
	c := &provider.Client{URL: server.URL, HTTP: server.Client()}

	found, err := c.Account([]byte("token")).Find(t.Context(), "db")

	if found != nil || err == nil {
		t.Errorf("got %v and %v, want only an error", found, err)
	}
}
