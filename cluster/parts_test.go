// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/cluster"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// common is what a cluster passes on to its cache and its client.
type common struct {
	http   *http.Client
	scheme *runtime.Scheme
	mapper meta.RESTMapper
}

func TestPartsDefaultToTheClustersOptions(t *testing.T) {
	s := servertest.New()
	for _, own := range []common{{}, {s.HTTPClient(), runtime.NewScheme(), s.Mapper()}} {
		var ofCache, ofClient common
		scheme := runtime.NewScheme()
		c, err := cluster.New(s.Config(), withServer(s), func(o *cluster.Options) {
			o.Scheme = scheme
			o.Cache = cache.Options{HTTPClient: own.http, Scheme: own.scheme, Mapper: own.mapper}
			o.Client = client.Options{HTTPClient: own.http, Scheme: own.scheme, Mapper: own.mapper}
			o.NewCache = func(config *rest.Config, opts cache.Options) (cache.Cache, error) {
				ofCache = common{opts.HTTPClient, opts.Scheme, opts.Mapper}
				return cache.New(config, opts)
			}
			o.NewClient = func(config *rest.Config, opts client.Options) (client.Client, error) {
				ofClient = common{opts.HTTPClient, opts.Scheme, opts.Mapper}
				return client.New(config, opts)
			}
		})
		must(t, err)
		want, reader := cmp.Or(own, common{c.GetHTTPClient(), scheme, c.GetRESTMapper()}), c.GetAPIReader().(client.Client)
		if ofCache != want || ofClient != want {
			t.Errorf("the cache has %v and the client %v, want %v", ofCache, ofClient, want)
		}
		if reader.Scheme() != want.scheme || reader.RESTMapper() != want.mapper {
			t.Error("the API reader lacks the scheme or the mapper of the client")
		}
	}
}

func TestClientKeepsItsOwnReader(t *testing.T) {
	s, other := servertest.New(), servertest.New()
	other.Put(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n"}})
	reader, err := client.New(other.Config(), client.Options{})
	must(t, err)
	c, err := cluster.New(s.Config(), func(o *cluster.Options) { o.Client.Cache = &client.CacheOptions{Reader: reader} })
	must(t, err)
	must(t, c.GetClient().Get(t.Context(), client.ObjectKey{Name: "n"}, &corev1.Node{}))
}

func TestArgumentsAreNotChanged(t *testing.T) {
	for _, agent := range []string{"", "mine"} {
		s, reads := servertest.New(), &client.CacheOptions{}
		config := s.Config()
		config.UserAgent = agent
		c, err := cluster.New(config, func(o *cluster.Options) { o.Client.Cache = reads })
		must(t, err)
		must(t, c.GetAPIReader().List(t.Context(), &corev1.PodList{}))
		if got := s.Requests()[0].Header.Get("User-Agent"); got != cmp.Or(agent, rest.DefaultKubernetesUserAgent()) {
			t.Errorf("the user agent %q was sent as %q", agent, got)
		}
		if config.UserAgent != agent || c.GetConfig() == config || !reflect.ValueOf(*reads).IsZero() {
			t.Errorf("the config %v or the options %+v were not copied", config, reads)
		}
		if c.(interface{ GetLogger() logr.Logger }).GetLogger().GetSink() == nil {
			t.Error("the cluster has no default logger")
		}
	}
}

func TestInvalidCertificateIsReported(t *testing.T) {
	_, err := cluster.New(&rest.Config{Host: "https://127.0.0.1", TLSClientConfig: rest.TLSClientConfig{CAData: []byte("no PEM")}})
	if !strings.Contains(fmt.Sprint(err), "root certificates") {
		t.Errorf("got %v", err)
	}
}

// stoppingCache calls a function when it is told to stop.
type stoppingCache struct {
	cache.Cache
	stop func() error
}

func (c *stoppingCache) Start(ctx context.Context) error {
	<-ctx.Done()
	return c.stop()
}

// gadget is a type that only the test's scheme knows.
type gadget struct{ corev1.ConfigMap }

func TestStartSendsTheEventsOfAStoppingCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines strings.Builder
		var stored atomic.Int32
		s, stopping, boom := servertest.New(), &stoppingCache{}, errors.New("boom")
		s.Intercept(func(_ *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
			time.Sleep(time.Second)
			stored.Add(1)
			return serve()
		})
		c, err := cluster.New(servertest.New().Config(), withServer(s), func(o *cluster.Options) { // only HTTPClient leads to s
			o.Logger, o.Scheme = writingTo(&lines), runtime.NewScheme()
			o.Scheme.AddKnownTypes(schema.GroupVersion{Group: "example.com", Version: "v1"}, &gadget{})
			o.NewCache = func(*rest.Config, cache.Options) (cache.Cache, error) { return stopping, nil }
		})
		must(t, err)
		stopping.stop = func() error {
			time.Sleep(time.Second)
			for _, eventtype := range []string{corev1.EventTypeNormal, "Strange"} {
				c.GetEventRecorder("web").Eventf(&gadget{}, nil, eventtype, "Stopped", "Stop", "note")
			}
			return boom
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		err = c.Start(ctx)
		if !errors.Is(err, boom) || stored.Load() != 1 || !strings.Contains(lines.String(), `events "msg"="Dropped an invalid event"`) {
			t.Errorf("Start returned %v after %d events, want the cache's error after one; the log:\n%s", err, stored.Load(), &lines)
		}
	})
}
