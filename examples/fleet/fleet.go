// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/workqueue"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/cluster"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/manager/leaderelection"
)

// pollInterval is the time between two looks into the folder. A mounted Secret changes its files by replacing a link to their
// folder, which notifications of the file system miss easily.
const pollInterval = 2 * time.Second

// request names an object and its cluster.
type request struct {
	Cluster string
	ctrl.Request
}

// fleet runs the clusters of a folder. The name of a cluster is the name of its file.
type fleet struct {
	folder     string
	connect    func(kubeconfig []byte) (*rest.Config, error)
	controller controller.TypedController[request]
	scheme     *runtime.Scheme // all clusters share it
	log        logr.Logger

	mu      sync.Mutex
	members map[string]*member
}

// member is a cluster that runs.
type member struct {
	cluster.Cluster
	kubeconfig []byte
	stop       context.CancelFunc
	stopped    chan struct{}
}

// client returns the client for a cluster, or nil if that is not in the fleet.
func (f *fleet) client(name string) client.Client {
	f.mu.Lock()
	defer f.mu.Unlock()
	if m := f.members[name]; m != nil {
		return m.GetClient()
	}
	return nil
}

// Start runs the clusters until ctx ends. The manager calls it when this process is the leader.
func (f *fleet) Start(ctx context.Context) error {
	err := f.waitForController(ctx)
	if err != nil || ctx.Err() != nil {
		return err
	}
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		if err := f.update(ctx); err != nil {
			f.log.Error(err, "Cannot read the kubeconfigs, will retry")
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			for name := range f.members {
				f.remove(name)
			}
			return nil
		}
	}
}

// waitForController returns when the controller has started or ctx ends. A controller does no work until the sources from before its
// start have synced, so a cluster that cannot be reached would block all others.
func (f *fleet) waitForController(ctx context.Context) error {
	waiting, started := context.WithCancel(ctx)
	defer started()
	signal := source.TypedFunc[request](func(context.Context, workqueue.TypedRateLimitingInterface[request]) error {
		started()
		return nil
	})
	err := f.controller.Watch(source.Until(waiting, signal))
	if err != nil {
		return err
	}
	<-waiting.Done()
	return nil
}

// update adds and removes clusters, so that the fleet has those of the folder.
func (f *fleet) update(ctx context.Context) error {
	found, err := f.read()
	if err != nil {
		return err
	}
	for name, m := range f.members { // only this goroutine changes the map
		if !bytes.Equal(found[name], m.kubeconfig) {
			f.remove(name)
		}
	}
	for name, kubeconfig := range found {
		if f.members[name] != nil {
			continue
		}
		if err := f.add(ctx, name, kubeconfig); err != nil {
			f.log.Error(err, "Cannot use a kubeconfig, will retry", "cluster", name)
		}
	}
	return nil
}

// ignored matches the files that a mounted Secret has for itself, and the backups of editors and other tools.
var ignored = regexp.MustCompile(`(?i)^[.#]|~$|\.(bak|lock|old|orig|rej|save|swp|tmp)$`)

// read returns the kubeconfigs in the folder by file name. If a file exists but cannot be read, its cluster stays as it is.
func (f *fleet) read() (map[string][]byte, error) {
	files, err := os.ReadDir(f.folder)
	if err != nil {
		return nil, err
	}
	found := map[string][]byte{}
	for _, file := range files {
		name, path := file.Name(), filepath.Join(f.folder, file.Name())
		if info, err := os.Stat(path); ignored.MatchString(name) || err == nil && !info.Mode().IsRegular() {
			continue
		}
		kubeconfig, err := os.ReadFile(path)
		if err != nil {
			f.log.Error(err, "Cannot read a kubeconfig, will retry", "cluster", name)
			if f.members[name] == nil || errors.Is(err, os.ErrNotExist) {
				continue
			}
			kubeconfig = f.members[name].kubeconfig
		}
		found[name] = kubeconfig
	}
	return found, nil
}

// add starts a cluster in a goroutine. It sends no request itself, so a cluster that cannot be reached delays no other.
func (f *fleet) add(ctx context.Context, name string, kubeconfig []byte) error {
	config, err := f.connect(kubeconfig)
	if err != nil {
		return err
	}
	// Refuse writes after this process has lost its leadership. The manager does that only for its own cluster.
	config.Wrap((&leaderelection.Fence{}).Wrap)
	c, err := cluster.New(config, func(o *cluster.Options) {
		o.Scheme, o.Logger = f.scheme, f.log.WithValues("cluster", name)
		o.Cache.ByObject = map[client.Object]cache.ByObject{
			&corev1.ConfigMap{}: {Field: fields.OneTermEqualSelector("metadata.name", infoName)}, // not all ConfigMaps of all clusters
		}
	})
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	m := &member{Cluster: c, kubeconfig: kubeconfig, stop: stop, stopped: make(chan struct{})}
	f.mu.Lock()
	f.members[name] = m
	f.mu.Unlock()
	f.log.Info("A cluster has joined", "cluster", name)
	go func() {
		defer close(m.stopped)
		var watches sync.WaitGroup
		watches.Go(func() {
			if err := f.watch(ctx, name, c); err != nil && ctx.Err() == nil {
				f.log.Error(err, "Cannot watch a cluster", "cluster", name)
			}
		})
		if err := c.Start(ctx); err != nil {
			f.log.Error(err, "A cluster failed", "cluster", name)
		}
		watches.Wait()
	}()
	return nil
}

// watch adds the objects of a cluster to the controller's queue until ctx ends.
func (f *fleet) watch(ctx context.Context, name string, c cluster.Cluster) error {
	of := func(namespace string) []request {
		return []request{{name, ctrl.Request{Name: namespace}}}
	}
	namespaces := handler.TypedEnqueueRequestsFromMapFunc(func(_ context.Context, ns *corev1.Namespace) []request { return of(ns.Name) })
	infos := handler.TypedEnqueueRequestsFromMapFunc(func(_ context.Context, cm *corev1.ConfigMap) []request { return of(cm.Namespace) })
	if err := f.controller.Watch(source.Until(ctx, source.TypedKind(c.GetCache(), &corev1.Namespace{}, namespaces))); err != nil {
		return fmt.Errorf("namespaces: %w", err)
	}
	return f.controller.Watch(source.Until(ctx, source.TypedKind(c.GetCache(), &corev1.ConfigMap{}, infos)))
}

// remove stops a cluster and waits for it.
func (f *fleet) remove(name string) {
	m := f.members[name]
	f.mu.Lock()
	delete(f.members, name)
	f.mu.Unlock()
	m.stop()
	<-m.stopped
	f.log.Info("A cluster has left", "cluster", name)
}
