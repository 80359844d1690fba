// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package apiutil

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Typed objects of built-in kinds default to protobuf, and all others to JSON. The config overrides
// that default, and is not modified.
func TestRESTClientAsksForTheFormatOfItsKindAndConfig(t *testing.T) {
	const jsonType, yamlType = runtime.ContentTypeJSON, runtime.ContentTypeYAML
	wantPath := map[schema.GroupKind]string{podKind: "/api/v1", widgetKind: "/apis/example.com/v1"}
	tests := map[string]struct {
		kind                       schema.GroupKind
		noProtobuf, isUnstructured bool
		content                    rest.ContentConfig
		wantAccept                 string
	}{
		"built-in kind":     {kind: podKind, wantAccept: runtime.ContentTypeProtobuf},
		"custom kind":       {kind: widgetKind, wantAccept: jsonType},
		"protobuf disabled": {kind: podKind, noProtobuf: true, wantAccept: jsonType},
		"unstructured":      {kind: podKind, isUnstructured: true, wantAccept: jsonType},
		"ContentType is set": {
			kind: podKind, content: rest.ContentConfig{ContentType: yamlType}, wantAccept: yamlType,
		},
		"AcceptContentTypes is set": {
			kind: podKind, content: rest.ContentConfig{AcceptContentTypes: yamlType}, wantAccept: yamlType,
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			server := servertest.New()
			config := &rest.Config{Host: "https://server.test", ContentConfig: tc.content}
			c, err := RESTClientForGVK(tc.kind.WithVersion("v1"), tc.noProtobuf, tc.isUnstructured,
				config, clientgoscheme.Codecs, server.HTTPClient())
			if err != nil {
				t.Fatal(err)
			}

			if err := c.Get().Do(t.Context()).Error(); err != nil {
				t.Fatal(err)
			}

			req := server.Requests()[0]
			firstAccepted, _, _ := strings.Cut(req.Header.Get("Accept"), ",")
			expect.Equal(t, "first accepted type", firstAccepted, tc.wantAccept)
			expect.Equal(t, "path", req.Path, wantPath[tc.kind])
			expect.Equal(t, "the caller's config", config.ContentConfig, tc.content)
		})
	}
}

func TestRESTClientNeedsAConfigAndAnHTTPClient(t *testing.T) {
	const noProtobuf, isUnstructured = false, false
	server := servertest.New()
	tests := map[string]struct {
		config     *rest.Config
		httpClient *http.Client
	}{
		"no config":      {httpClient: server.HTTPClient()},
		"no HTTP client": {config: server.Config()},
	}
	for name, tc := range tests {
		_, err := RESTClientForGVK(podKind.WithVersion("v1"), noProtobuf, isUnstructured,
			tc.config, clientgoscheme.Codecs, tc.httpClient)

		if err == nil {
			t.Errorf("%s: RESTClientForGVK succeeded, want an error", name)
		}
	}
}

func TestAddToProtobufSchemeReturnsTheError(t *testing.T) {
	injectedErr := errors.New("injected")

	err := AddToProtobufScheme(func(*runtime.Scheme) error { return injectedErr })

	expect.ErrorIs(t, "AddToProtobufScheme", err, injectedErr)
}

// Zero clears what a pointer points to. It ignores any other value, without a panic.
func TestZeroIgnoresAllButPointers(t *testing.T) {
	number := 1
	slice := []int{1}

	Zero(nil)
	Zero((*int)(nil))
	Zero(number)
	Zero(slice)
	expect.Equal(t, "slice", slice, []int{1})

	Zero(&number)
	expect.Equal(t, "target of the pointer", number, 0)
}
