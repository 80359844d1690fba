// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"go.uber.org/goleak"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/manager"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
)

func TestMain(m *testing.M) {
	ctrl.SetLogger(logr.Discard())
	goleak.VerifyTestMain(m)
}

// world has the API servers that the fleet can reach. A kubeconfig here is just the name of a server.
type world struct {
	*testing.T
	folder  string
	servers map[string]*servertest.Server
}

func (w *world) connect(kubeconfig []byte) (*rest.Config, error) {
	if s := w.servers[string(kubeconfig)]; s != nil {
		return s.Config(), nil
	}
	return nil, fmt.Errorf("no server %q", kubeconfig)
}

func (w *world) write(cluster, server string) {
	w.Helper()
	if err := os.WriteFile(filepath.Join(w.folder, cluster), []byte(server), 0o600); err != nil {
		w.Fatal(err)
	}
}

func (w *world) remove(cluster string) {
	w.Helper()
	if err := os.Remove(filepath.Join(w.folder, cluster)); err != nil {
		w.Fatal(err)
	}
}

// addServer adds an API server with one namespace.
func (w *world) addServer(name string) *servertest.Server {
	w.servers[name] = servertest.New()
	w.addNamespace(name, "default")
	return w.servers[name]
}

func (w *world) addNamespace(server, name string) {
	w.servers[server].Put(&corev1.Namespace{Name: name})
}

// wantInfo checks what a namespace says of its cluster after a while, "" for nothing.
func (w *world) wantInfo(server, namespace, want string) {
	w.Helper()
	time.Sleep(2 * pollInterval)
	cm := &corev1.ConfigMap{Namespace: namespace, Name: infoName}
	w.servers[server].Load(cm)
	if got := cm.Data["name"]; got != want {
		w.Errorf("namespace %s on server %s says its cluster is %q, want %q", namespace, server, got, want)
	}
}

// lateController starts the controller after the fleet. A manager may start them in either order.
type lateController struct{ ctrl.Manager }

func (m lateController) Add(r manager.Runnable) error {
	if _, ok := r.(*fleet); ok {
		return m.Manager.Add(r)
	}
	return m.Manager.Add(manager.RunnableFunc(func(ctx context.Context) error {
		time.Sleep(time.Millisecond) // virtual time
		return r.Start(ctx)
	}))
}

// start runs the program's manager, and returns a function that stops it.
func (w *world) start() (stop func()) {
	w.Helper()
	home := servertest.New()
	mgr, err := ctrl.NewManager(home.Config(), ctrl.Options{Metrics: metricsserver.Options{BindAddress: "0"}})
	if err != nil {
		w.Fatal(err)
	}
	if err := setup(lateController{mgr}, &fleet{folder: w.folder, connect: w.connect}); err != nil {
		w.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- mgr.Start(ctx) }()
	return func() {
		w.Helper()
		cancel()
		if err := <-ended; err != nil {
			w.Error(err)
		}
	}
}

// kubeadm has a ConfigMap of the same name, which new nodes need.
func TestConfigMapOfOthersStays(t *testing.T) {
	folder := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		w := &world{t, folder, map[string]*servertest.Server{}}
		w.addServer("a").Put(&corev1.ConfigMap{
			Namespace: "kube-public", Name: infoName, Data: map[string]string{"name": "theirs"},
		})
		w.addNamespace("a", "kube-public")
		w.write("berlin", "a")
		defer w.start()()
		w.wantInfo("a", "default", "berlin")
		w.wantInfo("a", "kube-public", "theirs")
	})
}

func TestClustersComeAndGo(t *testing.T) {
	folder := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		w := &world{t, folder, map[string]*servertest.Server{}}
		for _, name := range []string{"a", "b", "c"} {
			w.addServer(name)
		}
		w.addServer("down").Intercept(func(*servertest.Request, func() (*http.Response, error)) (*http.Response, error) {
			return nil, errors.New("connection refused")
		})
		w.write("unreachable", "down")
		w.write("broken", "no such server")
		w.write("berlin", "a")
		stop := w.start()
		w.wantInfo("a", "default", "berlin")

		w.write("oslo", "b")
		w.wantInfo("b", "default", "oslo")
		w.servers["b"].Remove("configmaps", "default", infoName)
		w.wantInfo("b", "default", "oslo")

		w.write("oslo", "c") // another server
		w.wantInfo("c", "default", "oslo")
		w.addNamespace("b", "late")
		w.wantInfo("b", "late", "")

		w.remove("berlin")
		time.Sleep(2 * pollInterval)
		w.addNamespace("a", "late")
		w.wantInfo("a", "late", "")

		w.servers["down"].Intercept(nil)
		time.Sleep(10 * time.Second)
		w.wantInfo("down", "default", "unreachable")
		stop()
	})
}

// TestOtherFiles checks that the other entries of a folder neither join nor keep a cluster from joining.
func TestOtherFiles(t *testing.T) {
	folder := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		w := &world{t, folder, map[string]*servertest.Server{}}
		link := func(name, target string) {
			if err := os.Symlink(target, filepath.Join(folder, name)); err != nil {
				t.Fatal(err)
			}
		}
		w.addServer("a")
		w.addServer("old")
		w.write("..data", "a")
		link("prod.yaml", "..data") // as in a mounted Secret
		link("dangling", "nowhere")
		link("folder", ".")
		for _, name := range []string{"prod.yaml~", "#prod.yaml#", ".prod.yaml.swp", "prod.yaml.BAK", "prod.yaml.orig"} {
			w.write(name, "old")
		}
		defer w.start()()
		w.wantInfo("a", "default", "prod.yaml")
		w.wantInfo("old", "default", "")

		synctest.Wait() // the fleet must not look between the next two steps
		w.remove("..data")
		link("..data", "..data")     // cannot be read, so the cluster stays
		time.Sleep(2 * pollInterval) // until the fleet has seen it
		w.addNamespace("a", "unreadable")
		w.wantInfo("a", "unreadable", "prod.yaml")

		w.remove("..data")
		time.Sleep(2 * pollInterval) // until the fleet has seen it
		w.addNamespace("a", "gone")
		w.wantInfo("a", "gone", "")
	})
}

// TestIdleClusters measures what a cluster costs in which nothing happens.
func TestIdleClusters(t *testing.T) {
	const clusters, maxGoroutines, maxBytes = 100, 60, 600 << 10
	folder := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		w := &world{t, folder, map[string]*servertest.Server{}}
		for i := range clusters {
			w.addServer(fmt.Sprint(i))
		}
		stop := w.start()
		time.Sleep(time.Minute)
		goroutines, bytes := usage()
		for i := range clusters {
			w.write(fmt.Sprint("cluster-", i), fmt.Sprint(i))
		}
		time.Sleep(time.Minute)
		w.wantInfo("99", "default", "cluster-99")
		moreGoroutines, moreBytes := usage()
		goroutines, bytes = (moreGoroutines-goroutines)/clusters, (moreBytes-bytes)/clusters
		t.Logf("an idle cluster has %d goroutines, and takes %d kB with the stacks", goroutines, bytes>>10)
		if goroutines > maxGoroutines || bytes > maxBytes {
			t.Errorf("want at most %d goroutines and %d kB", maxGoroutines, maxBytes>>10)
		}
		stop()
	})
}

// usage returns the number of goroutines, and the memory of heap and stacks.
func usage() (goroutines, bytes int) {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC()
	runtime.ReadMemStats(&m)
	return runtime.NumGoroutine(), int(m.HeapAlloc + m.StackInuse)
}
