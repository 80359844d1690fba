// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"errors"
	"net/http"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/cluster"
)

// Each case runs on controller-runtime (upstream) and on Wherry. o.expect takes a label, the
// observed value and the expected one. Errors are compared by kind, and nil is "ok".

// clusterOptionCases cover the options with which a program replaces parts of a cluster.
func clusterOptionCases() []testCase {
	return inArea("cluster", []testCase{
		{name: "the API reader beside a client with its own HTTP client", run: apiReaderKeepsHTTPClient},
		{name: "errors of the user's constructors", run: constructorErrorsAreNotWrapped},
	})
}

// apiReaderKeepsHTTPClient checks that Client.HTTPClient does not apply to the API reader.
func apiReaderKeepsHTTPClient(t *testing.T, o *outcome) {
	failingTransport := roundTripper(func(*http.Request) (*http.Response, error) {
		return nil, errors.New("closed")
	})
	c, err := cluster.New(server, func(opts *cluster.Options) {
		opts.Client.HTTPClient = &http.Client{Transport: failingTransport}
	})
	must(t, err)

	err = c.GetAPIReader().Get(t.Context(), client.ObjectKey{Name: "default"}, &corev1.Namespace{})
	o.expect(t, "get", err, "ok")
}

// constructorErrorsAreNotWrapped checks that a caller of New can compare the error of its own
// constructor with ==.
func constructorErrorsAreNotWrapped(t *testing.T, o *outcome) {
	wantErr := errors.New("own")

	_, err := cluster.New(server, func(opts *cluster.Options) {
		opts.MapperProvider = func(*rest.Config, *http.Client) (meta.RESTMapper, error) { return nil, wantErr }
	})
	o.expect(t, "the same error", err == wantErr, true)

	_, err = cluster.New(server, func(opts *cluster.Options) {
		opts.NewCache = func(*rest.Config, cache.Options) (cache.Cache, error) { return nil, wantErr }
	})
	o.expect(t, "the same error", err == wantErr, true)

	_, err = cluster.New(server, func(opts *cluster.Options) {
		opts.NewClient = func(*rest.Config, client.Options) (client.Client, error) { return nil, wantErr }
	})
	o.expect(t, "the same error", err == wantErr, true)
}
