// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package stock_test

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// serverWaitsForWatches is how long kube-apiserver waits for open watches at its stop, unless a flag has it end them.
const serverWaitsForWatches = time.Minute

// TestStopWithOpenWatch needs no assertion about time: a server that waits for the watch is killed, which is an error of Stop.
func TestStopWithOpenWatch(t *testing.T) {
	p := newPlane(t)
	w, err := p.configMaps().Watch(t.Context(), metav1.ListOptions{ResourceVersion: p.create("old", 1)})
	must(t, err)
	defer w.Stop()
	p.APIServer.StopTimeout = serverWaitsForWatches * 3 / 4
	must(t, p.APIServer.Stop())
}

// readFromWatchCache matches the server's counter of lists of ConfigMaps that its watch cache has answered with current data.
var readFromWatchCache = regexp.MustCompile(`(?m)^apiserver_watch_cache_consistent_read_total\{fallback="false",.*resource="configmaps",success="true"\} [1-9]`)

// TestCurrentEtcd checks that a newer server is tested as it runs in clusters. With an old etcd, it does neither of these things.
func TestCurrentEtcd(t *testing.T) {
	p := newPlane(t)
	p.create("old", 3)
	eventually(t, func() error { // the server needs some time to find out what etcd can do
		must(t, errorOf(p.configMaps().List(t.Context(), metav1.ListOptions{})))
		metrics, err := p.direct.CoreV1().RESTClient().Get().AbsPath("/metrics").DoRaw(t.Context())
		if err == nil && !readFromWatchCache.Match(metrics) {
			err = fmt.Errorf("no metric matches %s", readFromWatchCache)
		}
		return err
	})
	c := newCaches(p, p.config)
	if ours, theirs := c.ours.lists.Load(), c.theirs.lists.Load(); ours+theirs > 0 {
		t.Errorf("%d lists were not streamed, and %d with controller-runtime", ours, theirs)
	}
}
