// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"testing/synctest"

	"go.uber.org/goleak"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/cluster"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func withServer(s *servertest.Server) cluster.Option {
	return func(o *cluster.Options) {
		o.HTTPClient = s.HTTPClient()
		o.MapperProvider = func(*rest.Config, *http.Client) (meta.RESTMapper, error) { return s.Mapper(), nil }
	}
}

func TestReadsFailBeforeStart(t *testing.T) {
	c, err := cluster.New(servertest.New().Config())
	if err != nil {
		t.Fatal(err)
	}
	err = c.GetClient().Get(t.Context(), client.ObjectKey{Namespace: "a", Name: "p"}, &corev1.Pod{})
	if !errors.As(err, new(*cache.ErrCacheNotStarted)) {
		t.Errorf("Get returned %v, want ErrCacheNotStarted", err)
	}
}

func TestAPIReaderNeedsNoStart(t *testing.T) {
	s := servertest.New()
	s.Put(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "p"}})
	c, err := cluster.New(s.Config(), withServer(s))
	if err != nil {
		t.Fatal(err)
	}
	if sent := s.Requests(); len(sent) != 0 {
		t.Errorf("New sent %v", sent)
	}
	pod := &corev1.Pod{}
	if err := c.GetAPIReader().Get(t.Context(), client.ObjectKey{Namespace: "a", Name: "p"}, pod); err != nil {
		t.Fatal(err)
	}
	if pod.Name != "p" || len(s.Requests()) != 1 {
		t.Errorf("read %s with %v", pod.Name, s.Requests())
	}
	err = c.GetClient().Get(t.Context(), client.ObjectKey{Namespace: "a", Name: "p"}, pod)
	if !errors.As(err, new(*cache.ErrCacheNotStarted)) {
		t.Errorf("read from the cache before Start: %v", err)
	}
}

// Without a user agent, the field manager of all writes would be "Go-http-client".
func TestUserAgent(t *testing.T) {
	s := servertest.New()
	c, err := cluster.New(s.Config())
	if err != nil {
		t.Fatal(err)
	}
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "p"}}
	if err := c.GetClient().Create(t.Context(), pod); err != nil {
		t.Fatal(err)
	}
	for _, r := range s.Requests() {
		if got := r.Header.Get("User-Agent"); got != rest.DefaultKubernetesUserAgent() {
			t.Errorf("%s has the user agent %q", r, got)
		}
	}
}

func TestStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, err := cluster.New(&rest.Config{Host: "http://server.test"}, withServer(servertest.New()))
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- c.Start(ctx) }()
		synctest.Wait()
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

func TestOptions(t *testing.T) {
	if _, err := cluster.New(nil); err == nil {
		t.Error("no error without a config")
	}
	one, _ := cluster.New(&rest.Config{Host: "http://server.test"})
	two, _ := cluster.New(&rest.Config{Host: "http://server.test"})
	if one.GetHTTPClient() == two.GetHTTPClient() {
		t.Error("two clusters share an HTTP client")
	}
	boom := errors.New("boom")
	for name, opt := range map[string]cluster.Option{
		"mapper": func(o *cluster.Options) {
			o.MapperProvider = func(*rest.Config, *http.Client) (meta.RESTMapper, error) { return nil, boom }
		},
		"cache": func(o *cluster.Options) {
			o.NewCache = func(*rest.Config, cache.Options) (cache.Cache, error) { return nil, boom }
		},
		"client": func(o *cluster.Options) {
			o.NewClient = func(*rest.Config, client.Options) (client.Client, error) { return nil, boom }
		},
	} {
		if _, err := cluster.New(&rest.Config{Host: "http://server.test"}, opt); !errors.Is(err, boom) {
			t.Errorf("%s: %v", name, err)
		}
	}
	var given client.Options
	_, err := cluster.New(&rest.Config{Host: "http://server.test"}, func(o *cluster.Options) {
		o.NewClient = func(c *rest.Config, opts client.Options) (client.Client, error) {
			given = opts
			return client.New(c, opts)
		}
	})
	if err != nil || given.Cache == nil || given.Cache.Reader == nil || given.Cache.EnableReadYourWritesConsistency == nil || !*given.Cache.EnableReadYourWritesConsistency {
		t.Errorf("client options are %+v, %v: want the cache as Reader and read-your-writes", given.Cache, err)
	}
}
