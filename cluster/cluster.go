// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/record"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/cluster/recorder"
	"github.com/wherry-dev/wherry/internal/embedded"
)

// Cluster provides the clients, cache and event recorders of one Kubernetes cluster. All methods are safe for
// concurrent use.
type Cluster interface {
	// GetHTTPClient returns the HTTP client that sends all requests. No other cluster uses it.
	GetHTTPClient() *http.Client

	// GetConfig returns the cluster's config, which must not be changed.
	GetConfig() *rest.Config

	// GetCache returns the cache.
	GetCache() cache.Cache

	// GetScheme returns the scheme that maps Go types to GroupVersionKinds.
	GetScheme() *runtime.Scheme

	// GetClient returns a client that reads from the cache and writes to the API server. Reads include the
	// client's own writes. They fail until the cluster is started.
	GetClient() client.Client

	// GetFieldIndexer returns the cache, to add indexes to it.
	GetFieldIndexer() client.FieldIndexer

	// GetEventRecorderFor returns a recorder for core/v1 events.
	//
	// Deprecated: use GetEventRecorder.
	GetEventRecorderFor(name string) record.EventRecorder

	// GetEventRecorder returns a recorder for events.k8s.io/v1 events. name is the reporting controller.
	GetEventRecorder(name string) recorder.EventRecorder

	// GetRESTMapper returns the mapper from kinds to API resources.
	GetRESTMapper() meta.RESTMapper

	// GetAPIReader returns a reader that always reads from the API server. It works before the cluster is
	// started.
	GetAPIReader() client.Reader

	// Start runs the cache and sends events until ctx is done. Before it returns, it stops the cache and sends
	// the remaining events, within a time limit. It may be called once.
	Start(ctx context.Context) error
}

// New returns a cluster. It sends no requests unless the cache's options require it. config is copied.
func New(config *rest.Config, opts ...Option) (Cluster, error) {
	if config == nil {
		return nil, errors.New("must specify Config") // tests compare the text
	}
	var options Options
	for _, opt := range opts {
		opt(&options)
	}
	c, err := newCluster(config, &options)
	if err != nil {
		return nil, fmt.Errorf("create cluster: %w", err)
	}
	return c, nil
}

// cluster is the default implementation of Cluster.
type cluster struct {
	config    *rest.Config
	log       logr.Logger
	http      *http.Client
	scheme    *runtime.Scheme
	mapper    meta.RESTMapper
	cache     cache.Cache
	client    client.Client
	apiReader client.Reader
	recorders *recorder.Recorders
}

var _ recorder.Provider = (*cluster)(nil)

func newCluster(original *rest.Config, o *Options) (*cluster, error) {
	config := rest.CopyConfig(original)
	if config.UserAgent == "" { // the HTTP client sends it, so it must be set first
		config.UserAgent = rest.DefaultKubernetesUserAgent()
	}
	if err := o.setDefaults(config); err != nil {
		return nil, err
	}
	c := &cluster{config: rest.CopyConfig(original), log: o.Logger, http: o.HTTPClient, scheme: o.Scheme}
	var err error
	if c.mapper, err = o.MapperProvider(config, c.http); err != nil {
		return nil, fmt.Errorf("create RESTMapper: %w", err)
	}
	if c.cache, err = o.NewCache(config, c.cacheOptions(o)); err != nil {
		return nil, err
	}
	cached := c.clientOptions(o)
	if c.client, err = o.NewClient(config, cached); err != nil {
		return nil, err
	}
	uncached := cached
	uncached.Cache = nil
	if c.apiReader, err = client.New(config, uncached); err != nil {
		return nil, err
	}
	c.recorders, err = recorder.New(config, recorder.Options{
		HTTPClient: c.http, Scheme: c.scheme, Log: o.Logger.WithName("events"), EventBroadcaster: o.EventBroadcaster,
	})
	if err != nil {
		return nil, err
	}
	return c, nil
}

func (c *cluster) cacheOptions(o *Options) cache.Options {
	out := o.Cache
	if out.Scheme == nil {
		out.Scheme = c.scheme
	}
	if out.Mapper == nil {
		out.Mapper = c.mapper
	}
	if out.HTTPClient == nil {
		out.HTTPClient = c.http
	}
	return out
}

func (c *cluster) clientOptions(o *Options) client.Options {
	out := o.Client
	if out.Scheme == nil {
		out.Scheme = c.scheme
	}
	if out.Mapper == nil {
		out.Mapper = c.mapper
	}
	if out.HTTPClient == nil {
		out.HTTPClient = c.http
	}
	var reads client.CacheOptions
	if out.Cache != nil {
		reads = *out.Cache
	}
	if reads.Reader == nil {
		reads.Reader = c.cache
	}
	_, observes := embedded.Find[client.WriteObserver](reads.Reader)
	_, gates := reads.Reader.(client.WriteGate)
	switch {
	case reads.EnableReadYourWritesConsistency != nil:
	case observes || gates:
		reads.EnableReadYourWritesConsistency = new(true)
	default:
		o.Logger.Info("Cached reads may lack the client's own writes, because the cache is not told of them", "cache", fmt.Sprintf("%T", reads.Reader),
			"advice", "embed cache.Cache in that type, implement client.WriteObserver, or set EnableReadYourWritesConsistency to false")
	}
	out.Cache = &reads
	return out
}

// Start runs the cache and the event recorders until ctx is done.
func (c *cluster) Start(ctx context.Context) error {
	// The recorders stop after the cache, because its event handlers may still record events.
	recorderCtx, stop := context.WithCancel(context.WithoutCancel(ctx))
	var wg sync.WaitGroup
	wg.Go(func() { c.recorders.Run(recorderCtx) })
	err := c.cache.Start(ctx)
	stop()
	wg.Wait()
	return err
}

func (c *cluster) GetHTTPClient() *http.Client          { return c.http }
func (c *cluster) GetConfig() *rest.Config              { return c.config }
func (c *cluster) GetLogger() logr.Logger               { return c.log }
func (c *cluster) GetCache() cache.Cache                { return c.cache }
func (c *cluster) GetScheme() *runtime.Scheme           { return c.scheme }
func (c *cluster) GetClient() client.Client             { return c.client }
func (c *cluster) GetFieldIndexer() client.FieldIndexer { return c.cache }
func (c *cluster) GetRESTMapper() meta.RESTMapper       { return c.mapper }
func (c *cluster) GetAPIReader() client.Reader          { return c.apiReader }
func (c *cluster) GetEventRecorderFor(name string) record.EventRecorder {
	return c.recorders.GetEventRecorderFor(name)
}
func (c *cluster) GetEventRecorder(name string) recorder.EventRecorder {
	return c.recorders.GetEventRecorder(name)
}
