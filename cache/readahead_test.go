// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// While a transform is busy, a streamed list reads only a few objects ahead, or they would pile up
// in memory at their full size. client-go v0.38 would read 200, so ".ci/full next" matters here.
func TestStreamedListDoesNotReadAheadOfTheTransform(t *testing.T) {
	const objects, objectSize, allowedAhead = 300, 20_000, 10

	synctest.Test(t, func(t *testing.T) {
		server := servertest.New()
		for i := range objects {
			server.Put(configMap("a", fmt.Sprint("large-", i), data("text", strings.Repeat("x", objectSize))))
		}
		counter := &bodyCounter{next: server}
		config := server.Config()
		config.Transport = counter

		release := make(chan struct{})
		busyTransform := func(obj any) (any, error) {
			<-release
			return obj, nil
		}
		r := startWithConfig(t, server, config, cache.Options{DefaultTransform: busyTransform})

		_, err := r.cache.GetInformer(t.Context(), &corev1.ConfigMap{}, cache.BlockUntilSynced(false))
		synctest.Wait()
		objectsRead := counter.bytes.Load() / objectSize
		close(release)

		r.must(err)
		if objectsRead < 1 || objectsRead > allowedAhead {
			t.Errorf("read %d objects while the transform had the first, want 1 to %d", objectsRead, allowedAhead)
		}
		var all corev1.ConfigMapList
		r.must(r.cache.List(t.Context(), &all))
		expect.Equal(t, "objects after the transform went on", len(all.Items), objects)
		expect.Equal(t, "requests", len(server.Requests()), 1) // the list was still streamed
	})
}

// bodyCounter is a transport that counts the bytes which are read from its responses.
type bodyCounter struct {
	next  http.RoundTripper
	bytes atomic.Int64
}

func (c *bodyCounter) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := c.next.RoundTrip(req)
	if err == nil {
		resp.Body = struct {
			io.Reader
			io.Closer
		}{io.TeeReader(resp.Body, c), resp.Body}
	}
	return resp, err
}

func (c *bodyCounter) Write(read []byte) (int, error) {
	c.bytes.Add(int64(len(read)))
	return len(read), nil
}
