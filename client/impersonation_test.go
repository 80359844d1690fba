// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"fmt"
	"net/http"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

func httpClientAs(t *testing.T, server *servertest.Server, who rest.ImpersonationConfig) *http.Client {
	t.Helper()
	config := server.Config()
	config.Impersonate = who
	httpClient, err := rest.HTTPClientFor(config)
	noError(t, err)
	return httpClient
}

// A client must not have the operator's permissions if either its config or its HTTP client names
// another user.
func TestImpersonationWithAnHTTPClient(t *testing.T) {
	tenant := rest.ImpersonationConfig{UserName: "tenant", Groups: []string{"tenants"}}
	tests := map[string]struct {
		ofConfig, ofHTTPClient rest.ImpersonationConfig
		want                   string
	}{
		"only the config":      {ofConfig: tenant, want: "[tenant] [tenants]"},
		"only the HTTP client": {ofHTTPClient: tenant, want: "[tenant] [tenants]"},
		"both":                 {ofConfig: tenant, ofHTTPClient: tenant, want: "[tenant] [tenants]"},
		"neither":              {want: "[] []"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			server := servertest.New()
			config, httpClient := server.Config(), httpClientAs(t, server, tc.ofHTTPClient)
			config.Impersonate = tc.ofConfig
			c, err := New(config, Options{HTTPClient: httpClient, Mapper: server.Mapper()})
			noError(t, err)

			noError(t, c.Create(t.Context(), newFinalizerPod()))

			header := server.Requests()[0].HTTP.Header
			got := fmt.Sprint(header["Impersonate-User"], header["Impersonate-Group"])
			expect.Equal(t, "user and groups", got, tc.want)
		})
	}
}

// Either identity may be the more powerful one, so New must not choose.
func TestImpersonationOfTwoIdentitiesIsRefused(t *testing.T) {
	tests := map[string]rest.ImpersonationConfig{
		"another user":  {UserName: "operator"},
		"another group": {UserName: "tenant", Groups: []string{"admins"}},
	}
	for name, ofHTTPClient := range tests {
		t.Run(name, func(t *testing.T) {
			server := servertest.New()
			config := server.Config()
			config.Impersonate.UserName = "tenant"

			_, err := New(config, Options{HTTPClient: httpClientAs(t, server, ofHTTPClient)})

			expect.Contains(t, "error", fmt.Sprint(err), "the config impersonates {UserName:tenant ")
			expect.Contains(t, "error", fmt.Sprint(err), "HTTPClient impersonates {UserName:"+ofHTTPClient.UserName)
		})
	}
}

// Programs make a REST client for what a Client cannot do, such as exec.
func TestRESTClientImpersonatesWithAnHTTPClient(t *testing.T) {
	server := servertest.New()
	config := server.Config()
	config.Impersonate.UserName = "tenant"
	kind, codecs := corev1.SchemeGroupVersion.WithKind("Pod"), serializer.CodecFactory{}
	c, err := apiutil.RESTClientForGVK(kind, true, true, config, codecs, server.HTTPClient())
	noError(t, err)

	noError(t, c.Get().Resource("pods").Do(t.Context()).Error())

	expect.Equal(t, "user", server.Requests()[0].Header.Get("Impersonate-User"), "tenant")
}
