// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/internal/expect"
)

// minimalPodJSON identifies the Pod at podPath, and has no other fields.
const minimalPodJSON = `{"apiVersion":"v1","kind":"Pod","metadata":{"namespace":"a","name":"p"}}`

// typedConfig stands in for a generated apply configuration.
type typedConfig struct {
	metav1.TypeMeta
	Metadata map[string]string `json:"metadata"`
	Spec     map[string]int    `json:"spec,omitempty"`
}

func (*typedConfig) IsApplyConfiguration() {}

// newConfig decodes JSON into a typed apply configuration.
func newConfig(t *testing.T, text string) runtime.ApplyConfiguration {
	config := &typedConfig{}
	noError(t, json.Unmarshal([]byte(text), config))
	return config
}

// newUnstructuredConfig decodes JSON into an unstructured apply configuration.
func newUnstructuredConfig(t *testing.T, text string) runtime.ApplyConfiguration {
	decoded := exact(t, []byte(text))
	return ApplyConfigurationFromUnstructured(&unstructured.Unstructured{Object: decoded})
}

// wantJSON checks that two JSON objects are equal, ignoring white space and the order of fields.
func wantJSON(t *testing.T, what string, got []byte, want string) {
	t.Helper()
	expect.Equal(t, what, exact(t, got), exact(t, []byte(want)))
}

// Applying a subresource writes the response into the body that was sent, and updates the parent.
// A response of another kind gives the parent only its resourceVersion and, if the parent is typed,
// its spec fields.
func TestApplyOfASubresourceUpdatesItsConfigurations(t *testing.T) {
	const (
		oldPod = `{"apiVersion":"v1","kind":"Pod",
			"metadata":{"namespace":"a","name":"p"},"spec":{"replicas":1,"old":1}}`
		oldScale = `{"apiVersion":"autoscaling/v1","kind":"Scale",
			"metadata":{"name":"other"},"spec":{"replicas":2}}`
		newScale = `{"apiVersion":"autoscaling/v1","kind":"Scale",
			"metadata":{"name":"other","resourceVersion":"8"},"spec":{"replicas":2}}`
	)
	newPodWithSpec := func(spec string) string {
		return `{"apiVersion":"v1","kind":"Pod",
			"metadata":{"namespace":"a","name":"p","resourceVersion":"8"},"spec":` + spec + `}`
	}
	newPod := newPodWithSpec(`{"replicas":2}`)
	tests := map[string]struct {
		decode     func(*testing.T, string) runtime.ApplyConfiguration
		body       string // if empty, the parent is sent
		response   string
		wantParent string
	}{
		"typed":        {decode: newConfig, response: newPod, wantParent: newPod},
		"unstructured": {decode: newUnstructuredConfig, response: newPod, wantParent: newPod},
		"typed, with a Pod as the body": {
			decode: newConfig, body: minimalPodJSON, response: newPod, wantParent: newPod,
		},
		"unstructured, with a Pod as the body": {
			decode: newUnstructuredConfig, body: minimalPodJSON, response: newPod, wantParent: newPod,
		},
		"typed takes the replicas of a Scale": {
			decode: newConfig, body: oldScale, response: newScale,
			wantParent: newPodWithSpec(`{"replicas":2,"old":1}`),
		},
		"unstructured ignores the replicas of a Scale": {
			decode: newUnstructuredConfig, body: oldScale, response: newScale,
			wantParent: newPodWithSpec(`{"replicas":1,"old":1}`),
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			const request = "PATCH " + podPath + "/sub"
			server := newServer(t)
			subresource := server.client(Options{}).SubResource("sub")
			parent := tc.decode(t, oldPod)
			options := &SubResourceApplyOptions{}
			if tc.body != "" {
				options.SubResourceBody = tc.decode(t, tc.body)
			}
			sentConfig := cmp.Or(options.SubResourceBody, parent)

			server.respond(request, textReply(http.StatusConflict))
			err := subresource.Apply(t.Context(), parent, options)
			wantReason(t, "rejected Apply", err, metav1.StatusReasonConflict)
			wantJSON(t, "request", server.lastRequest().body, cmp.Or(tc.body, oldPod))
			wantJSON(t, "parent after a conflict", marshal(t, parent), oldPod)

			server.respond(request, rawReply(tc.response))
			noError(t, subresource.Apply(t.Context(), parent, options))
			wantJSON(t, "parent after a success", marshal(t, parent), tc.wantParent)
			wantJSON(t, "body after a success", marshal(t, sentConfig), tc.response)

			server.respond(request, rawReply("[]"))
			if err := subresource.Apply(t.Context(), parent, options); err == nil {
				t.Error("Apply succeeded, want an error for a response that is not an object")
			}
		})
	}
}

// Every method that takes an apply configuration rejects an invalid one without sending a request.
func TestEachApplyRejectsABadConfiguration(t *testing.T) {
	server, c := newForbiddingClient(t, Options{})
	unencodable := &unstructured.Unstructured{Object: map[string]any{"a": math.NaN()}}
	tests := map[string]struct {
		config  runtime.ApplyConfiguration
		wantErr string
	}{
		"nil object": {config: ApplyConfigurationFromUnstructured(nil), wantErr: "object is nil"},
		"NaN":        {config: ApplyConfigurationFromUnstructured(unencodable), wantErr: "unsupported value"},
		"metadata is not an object": {
			config:  newUnstructuredConfig(t, `{"apiVersion":"v1","kind":"Pod","metadata":1}`),
			wantErr: "cannot unmarshal",
		},
		"bad apiVersion": {config: newConfig(t, `{"apiVersion":"a/b/c","kind":"Pod"}`), wantErr: "a/b/c"},
		"no apiVersion":  {config: newConfig(t, `{"kind":"Pod"}`), wantErr: "set apiVersion"},
		"no kind":        {config: newConfig(t, `{"apiVersion":"v1"}`), wantErr: "set kind"},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			err := c.Apply(t.Context(), tc.config)
			expect.Contains(t, "Apply", fmt.Sprint(err), tc.wantErr)

			err = NewNamespacedClient(c, "a").Apply(t.Context(), tc.config)
			expect.Contains(t, "namespaced Apply", fmt.Sprint(err), tc.wantErr)

			err = c.Status().Apply(t.Context(), tc.config)
			expect.Contains(t, "status Apply", fmt.Sprint(err), tc.wantErr)

			asBody := &SubResourceApplyOptions{SubResourceBody: tc.config}
			err = c.Status().Apply(t.Context(), newConfig(t, minimalPodJSON), asBody)
			expect.Contains(t, "status Apply with a body", fmt.Sprint(err), tc.wantErr)

			expect.Equal(t, "requests sent", len(server.Requests()), 0)
		})
	}
}

// The unstructured body can hold these responses, so the error comes from updating the parent.
func TestApplyReportsAnAnswerThatDoesNotFitTheParent(t *testing.T) {
	responses := map[string]string{
		"no apiVersion":            `{"kind":"Scale"}`,
		"replicas is not a number": `{"apiVersion":"v1","kind":"Scale","spec":{"replicas":"many"}}`,
	}
	for name, response := range responses {
		server := newServer(t)
		server.respond("PATCH "+podPath+"/scale", rawReply(response))
		parent := newConfig(t, minimalPodJSON)
		options := &SubResourceApplyOptions{SubResourceBody: newUnstructuredConfig(t, minimalPodJSON)}

		err := server.client(Options{}).SubResource("scale").Apply(t.Context(), parent, options)

		if err == nil {
			t.Errorf("%s: Apply succeeded, want an error", name)
		}
		expect.Equal(t, name+": patches sent", server.Count("PATCH"), 1)
	}
}
