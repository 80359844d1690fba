// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apiutil_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Without aggregated discovery, a subresource is listed like a resource, often with the same kind.
// pods/status comes last here, so it would win if the mapper did not ignore it.
func TestKindIsNotMappedToItsSubresource(t *testing.T) {
	documentByPath := map[string]string{
		"/api":  `{"kind":"APIVersions","versions":["v1"]}`,
		"/apis": `{"kind":"APIGroupList"}`,
		"/api/v1": `{"kind":"APIResourceList","resources":[
			{"name":"pods","kind":"Pod"},
			{"name":"pods/status","kind":"Pod"}]}`,
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if _, err := io.WriteString(w, documentByPath[r.URL.Path]); err != nil {
			t.Error(err)
		}
	}))
	defer server.Close()
	mapper, err := apiutil.NewDynamicRESTMapper(&rest.Config{Host: server.URL}, server.Client())
	if err != nil {
		t.Fatal(err)
	}

	mapping, err := mapper.RESTMapping(schema.GroupKind{Kind: "Pod"}, "v1")

	if err != nil {
		t.Fatal(err)
	}
	expect.Equal(t, "resource of the kind Pod", mapping.Resource.Resource, "pods")
}
