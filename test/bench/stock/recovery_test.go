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
)

// overOnePage is more objects than a reflector asks for at once.
const overOnePage = 501

func configMap(name string) *corev1.ConfigMap {
	return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}}
}

func (p *plane) configMaps() typedcore.ConfigMapInterface {
	return p.direct.CoreV1().ConfigMaps(namespace)
}

// create creates n ConfigMaps, from prefix-0 on, and returns the version of the last one.
func (p *plane) create(prefix string, n int) (version string) {
	for i := range n {
		m, err := p.configMaps().Create(p.t.Context(), configMap(fmt.Sprint(prefix, "-", i)), metav1.CreateOptions{})
		must(p.t, err)
		version = m.ResourceVersion
	}
	return version
}

// change deletes old-0, updates old-1 and creates new-0. It returns the last version.
func (p *plane) change() string {
	updated := configMap("old-1")
	updated.Data = map[string]string{"changed": "true"}
	must(p.t, p.configMaps().Delete(p.t.Context(), "old-0", metav1.DeleteOptions{}),
		errorOf(p.configMaps().Update(p.t.Context(), updated, metav1.UpdateOptions{})))
	return p.create("new", 1)
}

// writeOtherKind moves etcd past the version of every watch, so that a server that starts later cannot resume them.
func (p *plane) writeOtherKind() {
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{GenerateName: "other-"}}
	must(p.t, errorOf(p.direct.CoreV1().Secrets(namespace).Create(p.t.Context(), secret, metav1.CreateOptions{})))
}

// TestRestart runs with and without streamed lists. If etcd is too old for them, the server accepts the request and then fails it.
func TestRestart(t *testing.T) {
	t.Parallel()
	for _, gate := range []string{"WatchList=false", "WatchList=true"} {
		t.Run(gate, func(t *testing.T) {
			p := newPlane(t, "feature-gates="+gate)
			p.create("old", overOnePage)
			c := newCaches(p, p.config)
			ours, theirs := c.ours.lists.Load() == 0, c.theirs.lists.Load() == 0
			t.Logf("%s: the list was streamed: %t, and %t with controller-runtime", t.Name(), ours, theirs)
			if theirs && !ours {
				t.Error("Wherry did not use the streamed list")
			}
			p.writeOtherKind()
			begun := p.restartServer()
			p.change()
			c.expectRecovery(begun)
		})
	}
}

// TestCompaction removes the history that the watches need while they are cut off.
func TestCompaction(t *testing.T) {
	p := newPlane(t, "watch-cache=false") // it would keep that history
	old := p.create("old", overOnePage)
	front := newProxy(t, p.APIServer.HostPort())
	c := newCaches(p, p.configFor(front.address))

	begun := time.Now()
	front.down()
	request := fmt.Sprintf(`{"revision": %q, "physical": true}`, p.change())
	etcd := http.Client{Timeout: limit}
	response, err := etcd.Post(p.Etcd.URL.JoinPath("v3/kv/compaction").String(), "application/json", strings.NewReader(request))
	must(t, err)
	must(t, response.Body.Close())
	_, err = p.configMaps().List(t.Context(), metav1.ListOptions{ResourceVersion: old, ResourceVersionMatch: metav1.ResourceVersionMatchExact})
	if !apierrors.IsResourceExpired(err) {
		t.Fatalf("etcd answered the compaction with %s, and a list of an old version returns %v", response.Status, err)
	}
	time.Sleep(outage - time.Since(begun))
	front.up(p.APIServer.HostPort())
	c.expectRecovery(begun)
}

// TestRestore replaces etcd's data with a backup. The server then accepts a watch from a version that it has not reached, and
// sends nothing. Only the version of a write shows it, so controller-runtime stays stale.
func TestRestore(t *testing.T) {
	p := newPlane(t)
	p.create("old", 10)
	backup := t.TempDir()
	p.whileStopped(func() { must(t, os.CopyFS(backup, os.DirFS(p.Etcd.DataDir)), os.Chmod(backup, 0o700)) })
	p.create("lost", 200)
	p.change()
	c := newCaches(p, p.config)

	var watches int32
	p.whileStopped(func() {
		must(t, os.RemoveAll(p.Etcd.DataDir), os.Rename(backup, p.Etcd.DataDir))
		watches = c.ours.watches.Load()
	})
	eventually(t, func() error {
		if c.ours.watches.Load() == watches {
			return fmt.Errorf("no watch has followed the first %d", watches)
		}
		return nil
	})
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	m := configMap("restored")
	must(t, c.client.Create(ctx, m))
	must(t, c.client.Get(ctx, client.ObjectKeyFromObject(m), &corev1.ConfigMap{}))
	c.await(&c.ours)
	p.create("later", 1)
	c.await(&c.ours)
}

// TestTwoServers writes and watches through a load balancer, which then loses one of its two servers.
func TestTwoServers(t *testing.T) {
	p := newPlane(t)
	p.create("old", overOnePage)
	first, second := p.APIServer.HostPort(), p.addServer().HostPort()
	front := newProxy(t, first)
	config := p.configFor(front.address)
	config.NextProtos = []string{"http/1.1"} // so that watches and writes do not share a connection
	c := newCaches(p, config)

	ctx, cancel := context.WithTimeout(t.Context(), 2*limit)
	defer cancel()
	m := configMap("own")
	must(t, c.client.Create(ctx, m))
	readOwnWrites := func() {
		for i := range 50 {
			m.ResourceVersion, m.Data = "", map[string]string{"round": fmt.Sprint(i)}
			eventually(t, func() error { return c.client.Update(ctx, m) }) // it may get a connection that was cut
			var got corev1.ConfigMap
			must(t, c.client.Get(ctx, client.ObjectKeyFromObject(m), &got))
			if got.ResourceVersion != m.ResourceVersion {
				t.Fatalf("read version %s after writing %s", got.ResourceVersion, m.ResourceVersion)
			}
		}
		c.await(&c.theirs, &c.ours)
	}
	for _, servers := range [][]string{{first, second}, {second, first}} {
		front.down()
		front.up(servers...)
		readOwnWrites()
	}

	begun := time.Now()
	must(t, p.APIServer.Stop()) // the load balancer keeps trying it
	p.change()
	c.expectRecovery(begun)
	readOwnWrites()
}
