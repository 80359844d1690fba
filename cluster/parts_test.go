// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"cmp"
	"net/http"
	"testing"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/cluster"
	"github.com/wherry-dev/wherry/internal/expect"
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// sharedOptions has the options that a cluster passes on to its cache and its client.
type sharedOptions struct {
	httpClient *http.Client
	scheme     *runtime.Scheme
	mapper     meta.RESTMapper
}

// The cache and the client use the cluster's HTTP client, scheme and mapper, unless their own
// options set them. The API reader uses the scheme and mapper of the client.
func TestPartsDefaultToTheClustersOptions(t *testing.T) {
	server := servertest.New()
	tests := map[string]sharedOptions{
		"no own options": {},
		"own options":    {httpClient: server.HTTPClient(), scheme: runtime.NewScheme(), mapper: server.Mapper()},
	}
	for name, own := range tests {
		t.Run(name, func(t *testing.T) {
			var cacheGot, clientGot sharedOptions
			recordOptions := func(o *cluster.Options) {
				o.NewCache = func(config *rest.Config, opts cache.Options) (cache.Cache, error) {
					cacheGot = sharedOptions{opts.HTTPClient, opts.Scheme, opts.Mapper}
					return cache.New(config, opts)
				}
				o.NewClient = func(config *rest.Config, opts client.Options) (client.Client, error) {
					clientGot = sharedOptions{opts.HTTPClient, opts.Scheme, opts.Mapper}
					return client.New(config, opts)
				}
			}
			clusterScheme := runtime.NewScheme()

			c, err := cluster.New(server.Config(), withServer(server), recordOptions, func(o *cluster.Options) {
				o.Scheme = clusterScheme
				o.Cache = cache.Options{HTTPClient: own.httpClient, Scheme: own.scheme, Mapper: own.mapper}
				o.Client = client.Options{HTTPClient: own.httpClient, Scheme: own.scheme, Mapper: own.mapper}
			})
			noError(t, err)

			defaults := sharedOptions{c.GetHTTPClient(), clusterScheme, c.GetRESTMapper()}
			want := cmp.Or(own, defaults)
			wantIdentical(t, "options of the cache", cacheGot, want)
			wantIdentical(t, "options of the client", clientGot, want)

			apiReader := c.GetAPIReader().(client.Client)
			wantIdentical(t, "scheme of the API reader", apiReader.Scheme(), want.scheme)
			wantIdentical(t, "mapper of the API reader", apiReader.RESTMapper(), want.mapper)
		})
	}
}

// wantIdentical compares with ==, so pointers must point to the same instance.
func wantIdentical[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %+v, want the instance %+v", what, got, want)
	}
}

// A Reader in the client's options is not replaced by the cluster's cache.
func TestClientKeepsItsOwnReader(t *testing.T) {
	otherServer := servertest.New()
	otherServer.Put(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "worker"}})
	customReader, err := client.New(otherServer.Config(), client.Options{})
	noError(t, err)
	c, err := cluster.New(servertest.New().Config(), func(o *cluster.Options) {
		o.Client.Cache = &client.CacheOptions{Reader: customReader}
	})
	noError(t, err)

	err = c.GetClient().Get(t.Context(), client.ObjectKey{Name: "worker"}, &corev1.Node{})

	expect.ErrorIs(t, "Get of a Node that only the custom reader has", err, nil)
}

func TestClusterHasADefaultLogger(t *testing.T) {
	c, err := cluster.New(servertest.New().Config())
	noError(t, err)

	// GetLogger is not part of the Cluster interface.
	logger := c.(interface{ GetLogger() logr.Logger }).GetLogger()

	if logger.GetSink() == nil {
		t.Error("the logger has no sink, want the default one")
	}
}
