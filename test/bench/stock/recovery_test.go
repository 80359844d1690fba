// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package stock_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	typedcore "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// overOnePage is more objects than a reflector asks for at once.
const overOnePage = 501

// After a restart of the server, the cache must list again and find what it has missed. The test
// runs with and without streamed lists. If etcd is too old for them, the server accepts the request
// and then fails it.
func TestRestart(t *testing.T) {
	t.Parallel()
	for _, gate := range []string{"WatchList=false", "WatchList=true"} {
		t.Run(gate, func(t *testing.T) {
			if gate == "WatchList=false" && harness.StockMinor() >= 38 {
				t.Skip("WatchList can't be turned off from Kubernetes 1.38 on")
			}
			plane := startParallelControlPlane(t, "feature-gates="+gate)
			plane.createConfigMaps("old", overOnePage)
			caches := startCaches(plane, plane.config)

			// A cache that has synced without a list request got its objects from a stream.
			wherryStreamed := caches.wherry.lists.Load() == 0
			upstreamStreamed := caches.upstream.lists.Load() == 0
			t.Logf("%s: the list was streamed: %t, and %t with controller-runtime",
				t.Name(), wherryStreamed, upstreamStreamed)
			if upstreamStreamed && !wherryStreamed {
				t.Error("Wherry did not use the streamed list")
			}

			plane.advanceRevision()
			outageStart := plane.restartServer()
			plane.changeConfigMaps()

			caches.expectRecovery(outageStart)
		})
	}
}

// The cache must recover if etcd compacts the history that its watch needs while it is
// disconnected.
func TestCompaction(t *testing.T) {
	plane := startParallelControlPlane(t, "watch-cache=false") // it would keep that history
	oldVersion := plane.createConfigMaps("old", overOnePage)
	balancer := startProxy(t, plane.APIServer.HostPort())
	caches := startCaches(plane, plane.configFor(balancer.address))

	outageStart := time.Now()
	balancer.down()
	newVersion := plane.changeConfigMaps()
	status := plane.compactEtcd(newVersion)

	// Make sure that the history is really gone.
	_, err := plane.configMaps().List(t.Context(), metav1.ListOptions{
		ResourceVersion:      oldVersion,
		ResourceVersionMatch: metav1.ResourceVersionMatchExact,
	})
	if !apierrors.IsResourceExpired(err) {
		t.Fatalf("list of an old version: got %v, want Expired (the compaction returned %s)", err, status)
	}

	time.Sleep(outageDuration - time.Since(outageStart))
	balancer.up(plane.APIServer.HostPort())

	caches.expectRecovery(outageStart)
}

// After etcd is restored from a backup, the server accepts a watch from a version that it has not
// reached, and sends nothing. Wherry must notice this from the low resourceVersion of its next
// write. controller-runtime stays stale, so its cache is not checked.
func TestRestore(t *testing.T) {
	plane := startParallelControlPlane(t)
	plane.createConfigMaps("old", 10)
	backup := t.TempDir()
	plane.whileStopped(func() {
		must(t, os.CopyFS(backup, os.DirFS(plane.Etcd.DataDir)))
		must(t, os.Chmod(backup, 0o700))
	})

	// Move far enough past the backup that the restored server does not catch up by itself.
	plane.createConfigMaps("lost", 200)
	plane.changeConfigMaps()
	caches := startCaches(plane, plane.config)

	// Restore the backup, and wait until Wherry watches again.
	var watchesBefore int32
	plane.whileStopped(func() {
		must(t, os.RemoveAll(plane.Etcd.DataDir))
		must(t, os.Rename(backup, plane.Etcd.DataDir))
		watchesBefore = caches.wherry.watches.Load()
	})
	eventually(t, func() error {
		if caches.wherry.watches.Load() == watchesBefore {
			return fmt.Errorf("no watch has followed the first %d", watchesBefore)
		}
		return nil
	})

	// A write of its own makes the cache recover.
	ctx, cancel := context.WithTimeout(t.Context(), waitLimit)
	defer cancel()
	cm := configMap("restored")
	must(t, caches.wherryClient.Create(ctx, cm))
	must(t, caches.wherryClient.Get(ctx, client.ObjectKeyFromObject(cm), &corev1.ConfigMap{}))
	caches.waitUntilCurrent(caches.wherry)

	// From then on, it sees the writes of others again.
	plane.createConfigMaps("later", 1)
	caches.waitUntilCurrent(caches.wherry)
}

// Behind a load balancer, writes and watches may reach different servers. The client must still
// read its own writes, also after one of the servers has stopped.
func TestTwoServers(t *testing.T) {
	plane := startParallelControlPlane(t)
	plane.createConfigMaps("old", overOnePage)
	first := plane.APIServer.HostPort()
	second := plane.addServer().HostPort()
	balancer := startProxy(t, first)
	config := plane.configFor(balancer.address)
	config.NextProtos = []string{"http/1.1"} // so that watches and writes do not share a connection
	caches := startCaches(plane, config)

	ctx, cancel := context.WithTimeout(t.Context(), 2*waitLimit)
	defer cancel()
	cm := configMap("own")
	must(t, caches.wherryClient.Create(ctx, cm))
	expectReadsOwnWrites := func() {
		for round := range 50 {
			cm.ResourceVersion = ""
			cm.Data = map[string]string{"round": fmt.Sprint(round)}
			// Retry, because the update may get a connection that was cut.
			eventually(t, func() error { return caches.wherryClient.Update(ctx, cm) })

			var got corev1.ConfigMap
			must(t, caches.wherryClient.Get(ctx, client.ObjectKeyFromObject(cm), &got))
			if got.ResourceVersion != cm.ResourceVersion {
				t.Fatalf("read version %s after writing %s", got.ResourceVersion, cm.ResourceVersion)
			}
		}
		caches.waitUntilCurrent(caches.upstream, caches.wherry)
	}

	// Spread the connections over both servers, in either order.
	for _, servers := range [][]string{{first, second}, {second, first}} {
		balancer.down()
		balancer.up(servers...)
		expectReadsOwnWrites()
	}

	outageStart := time.Now()
	must(t, plane.APIServer.Stop()) // the load balancer keeps trying it
	plane.changeConfigMaps()

	caches.expectRecovery(outageStart)
	expectReadsOwnWrites()
}

func configMap(name string) *corev1.ConfigMap {
	return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}}
}

func (p *controlPlane) configMaps() typedcore.ConfigMapInterface {
	return p.clientset.CoreV1().ConfigMaps(namespace)
}

// createConfigMaps creates n ConfigMaps named prefix-0, prefix-1 and so on.
func (p *controlPlane) createConfigMaps(prefix string, n int) (lastVersion string) {
	for i := range n {
		name := fmt.Sprint(prefix, "-", i)
		created, err := p.configMaps().Create(p.t.Context(), configMap(name), metav1.CreateOptions{})
		must(p.t, err)
		lastVersion = created.ResourceVersion
	}
	return lastVersion
}

// changeConfigMaps causes one event of each type: it deletes old-0, updates old-1 and creates
// new-0.
func (p *controlPlane) changeConfigMaps() (lastVersion string) {
	must(p.t, p.configMaps().Delete(p.t.Context(), "old-0", metav1.DeleteOptions{}))

	updated := configMap("old-1")
	updated.Data = map[string]string{"changed": "true"}
	_, err := p.configMaps().Update(p.t.Context(), updated, metav1.UpdateOptions{})
	must(p.t, err)

	return p.createConfigMaps("new", 1)
}

// advanceRevision writes a kind that no cache watches. That moves etcd past the version of every
// watch, so a server that starts later cannot resume them.
func (p *controlPlane) advanceRevision() {
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{GenerateName: "other-"}}
	_, err := p.clientset.CoreV1().Secrets(namespace).Create(p.t.Context(), secret, metav1.CreateOptions{})
	must(p.t, err)
}

// compactEtcd asks etcd to discard its history before the revision.
func (p *controlPlane) compactEtcd(revision string) (httpStatus string) {
	url := p.Etcd.URL.JoinPath("v3/kv/compaction").String()
	body := fmt.Sprintf(`{"revision": %q, "physical": true}`, revision)
	httpClient := http.Client{Timeout: waitLimit}
	response, err := httpClient.Post(url, "application/json", strings.NewReader(body))
	must(p.t, err)
	must(p.t, response.Body.Close())
	return response.Status
}
