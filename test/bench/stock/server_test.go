// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package stock_test

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/test/internal/harness"
)

// By default, kube-apiserver waits a minute for open watches when it stops. envtest must configure
// it to end them instead.
func TestStopWithOpenWatch(t *testing.T) {
	plane := startParallelControlPlane(t)
	version := plane.createConfigMaps("old", 1)
	openWatch, err := plane.configMaps().Watch(t.Context(), metav1.ListOptions{ResourceVersion: version})
	must(t, err)
	defer openWatch.Stop()

	// A server that waits for the watch exceeds this limit. Stop then kills it and returns an
	// error.
	plane.APIServer.StopTimeout = 45 * time.Second
	must(t, plane.APIServer.Stop())
}

// readFromWatchCache matches the server's metrics once its watch cache has served a consistent list
// of ConfigMaps.
var readFromWatchCache = regexp.MustCompile(`(?m)^apiserver_watch_cache_consistent_read_total` +
	`\{fallback="false",.*resource="configmaps",success="true"\} [1-9]`)

// The etcd of these tests must be recent enough that a newer server works as it does in real
// clusters: it serves consistent lists from its watch cache, and streams lists to informers.
func TestCurrentEtcd(t *testing.T) {
	harness.NeedKubernetes(t, 34, "streamed lists")
	plane := startParallelControlPlane(t)
	plane.createConfigMaps("old", 3)

	// The server needs some time to find out what etcd supports.
	eventually(t, func() error {
		_, err := plane.configMaps().List(t.Context(), metav1.ListOptions{})
		must(t, err)

		metrics, err := plane.clientset.CoreV1().RESTClient().Get().AbsPath("/metrics").DoRaw(t.Context())
		if err != nil {
			return err
		}
		if !readFromWatchCache.Match(metrics) {
			return fmt.Errorf("no metric matches %s", readFromWatchCache)
		}
		return nil
	})

	// A streamed list is a watch request, so the caches sync without any list request.
	caches := startCaches(plane, plane.config)
	for _, view := range []*handlerView{caches.wherry, caches.upstream} {
		if lists := view.lists.Load(); lists > 0 {
			t.Errorf("%s sent %d list requests, want 0", view.library, lists)
		}
	}
}
