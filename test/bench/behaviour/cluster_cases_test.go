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

// closedTransport fails every request.
type closedTransport struct{}

func (closedTransport) RoundTrip(*http.Request) (*http.Response, error) {
	return nil, errors.New("closed")
}

func clusterOptionCases() []testCase {
	return []testCase{
		{area: "cluster", name: "the API reader beside a client with its own HTTP client", run: func(t *testing.T, o *outcome) {
			c, err := cluster.New(server, func(opts *cluster.Options) { opts.Client.HTTPClient = &http.Client{Transport: closedTransport{}} })
			must(t, err)
			o.note("get", c.GetAPIReader().Get(t.Context(), client.ObjectKey{Name: "default"}, &corev1.Namespace{}))
		}},
		{area: "cluster", name: "errors of the user's constructors", run: func(_ *testing.T, o *outcome) {
			own := errors.New("own")
			for _, option := range []cluster.Option{
				func(opts *cluster.Options) {
					opts.MapperProvider = func(*rest.Config, *http.Client) (meta.RESTMapper, error) { return nil, own }
				},
				func(opts *cluster.Options) {
					opts.NewCache = func(*rest.Config, cache.Options) (cache.Cache, error) { return nil, own }
				},
				func(opts *cluster.Options) {
					opts.NewClient = func(*rest.Config, client.Options) (client.Client, error) { return nil, own }
				},
			} {
				_, err := cluster.New(server, option)
				o.note("the same error", err == own)
			}
		}},
	}
}
