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
)

func TestRESTClientAsksForTheFormatOfItsKindAndConfig(t *testing.T) {
	const asJSON, asYAML = runtime.ContentTypeJSON, runtime.ContentTypeYAML
	for _, test := range []struct {
		kind                       schema.GroupKind
		noProtobuf, isUnstructured bool
		content                    rest.ContentConfig
		want                       string
	}{
		{kind: podKind, want: "/api/v1 " + runtime.ContentTypeProtobuf},
		{kind: podKind, noProtobuf: true, want: "/api/v1 " + asJSON},
		{kind: podKind, isUnstructured: true, want: "/api/v1 " + asJSON},
		{kind: podKind, content: rest.ContentConfig{ContentType: asYAML}, want: "/api/v1 " + asYAML},
		{kind: podKind, content: rest.ContentConfig{AcceptContentTypes: asYAML}, want: "/api/v1 " + asYAML},
		{kind: widgetKind, want: widgetsV1 + " " + asJSON},
	} {
		s, config := servertest.New(), &rest.Config{Host: "https://server.test", ContentConfig: test.content}
		c, err := RESTClientForGVK(test.kind.WithVersion("v1"), test.noProtobuf, test.isUnstructured,
			config, clientgoscheme.Codecs, s.HTTPClient())
		if err == nil {
			err = c.Get().Do(t.Context()).Error()
		}
		if err != nil {
			t.Fatal(err)
		}
		sent := s.Requests()[0]
		if !strings.HasPrefix(sent.Path+" "+sent.Header.Get("Accept"), test.want) || config.ContentConfig != test.content {
			t.Errorf("%+v: sent %v with %v, and the config has %+v", test, sent, sent.Header, config.ContentConfig)
		}
	}
}

func TestRESTClientNeedsAConfigAndAnHTTPClient(t *testing.T) {
	s := servertest.New()
	for config, httpClient := range map[*rest.Config]*http.Client{nil: s.HTTPClient(), s.Config(): nil} {
		_, err := RESTClientForGVK(podKind.WithVersion("v1"), false, false, config, clientgoscheme.Codecs, httpClient)
		if err == nil {
			t.Errorf("no error for %v and %v", config, httpClient)
		}
	}
}

func TestAddToProtobufSchemeReturnsTheError(t *testing.T) {
	want := errors.New("injected")
	err := AddToProtobufScheme(func(*runtime.Scheme) error { return want })
	if !errors.Is(err, want) {
		t.Errorf("got %v", err)
	}
}

func TestZeroIgnoresAllButPointers(t *testing.T) {
	number, list := 1, []int{1}
	for _, value := range []any{nil, (*int)(nil), number, list, &number} {
		Zero(value)
	}
	if number != 0 || list[0] != 1 {
		t.Errorf("got %d and %v", number, list)
	}
}
