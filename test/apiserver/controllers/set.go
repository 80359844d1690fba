// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controllers

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/metadata/metadatainformer"
	"k8s.io/client-go/rest"
	"k8s.io/kubernetes/pkg/controller/garbagecollector"

	"github.com/wherry-dev/wherry/test/apiserver/internal/identity"
)

// The controllers by name, which is the short one that kube-controller-manager knows them by.
const (
	Namespaces       = "namespace"
	GarbageCollector = "garbagecollector"
	ServiceAccounts  = "serviceaccount"
	ReplicaSets      = "replicaset"
	Deployments      = "deployment"
	Jobs             = "job"
	RoleAggregation  = "clusterrole-aggregation"

	// ServiceAccountTokens needs the server's signing key, so Start refuses it.
	ServiceAccountTokens = "serviceaccount-token"
)

// ManagerName is the name under which all but the scheduler and the kubelets write, as in a real cluster.
const ManagerName = "kube-controller-manager"

// syncLimit is the time limit for the first lists of the controllers.
const syncLimit = 30 * time.Second

// table holds how each controller is started. A start function makes its controller and begins to run it in the
// group; it does not block.
var table = map[string]func(*Set) error{
	Namespaces:       startNamespaces,
	GarbageCollector: startGarbage,
	ServiceAccounts:  startServiceAccounts,
	ReplicaSets:      startReplicaSets,
	Deployments:      startDeployments,
	Jobs:             startJobs,
	RoleAggregation:  startRoleAggregation,

	ServiceAccountTokens: startTokens,

	"resourcequota":             startQuotas,
	"cronjob":                   startCronJobs,
	"statefulset":               startStatefulSets,
	"daemonset":                 startDaemonSets,
	"endpointslice":             startEndpoints,
	"disruption":                startDisruptions,
	"nodelifecycle":             startNodeLifecycle,
	"persistentvolume-binder":   startVolumes,
	"persistentvolume-expander": startExpander,
	"ephemeral-volume":          startEphemeralVolumes,
	"service":                   startLoadBalancers,
	"svm":                       startMigrator, // the storage version migrator
	"scheduler":                 startScheduler,
	"kubelet":                   startKubelets, // simulated: see internal/nodes
}

// Names returns the names of all controllers that Start accepts, sorted.
func Names() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(table)), func(name string) bool { return name == ServiceAccountTokens })
}

// Set is a group of running controllers. Create it with Start, and call Stop at the end.
type Set struct {
	ctx     context.Context
	cancel  context.CancelFunc
	config  *rest.Config
	client  kubernetes.Interface
	shared  informers.SharedInformerFactory
	running sync.WaitGroup
	sending sync.RWMutex  // see ending
	started chan struct{} // closed when the informers are started

	metadata metadataOnly       // shared by the garbage collector and the quota controller
	identity *identity.Identity // nil after Start

	// The garbage collector keeps these up to date. They are nil without it.
	graph  *garbagecollector.GraphBuilder
	mapper meta.ResettableRESTMapper
}

// Start starts the named controllers for a server. It does not wait until their informers are synced. It returns an error if a name
// is unknown, or if the server does not report its kinds to the namespace controller. ctx applies only to the start: if it ends,
// Start stops what it has started and returns the cause. The config is copied.
func Start(ctx context.Context, config *rest.Config, names ...string) (*Set, error) {
	return StartWithIdentity(ctx, config, nil, names...)
}

// StartWithIdentity is how package server starts its own controllers. Other programs call Start,
// because only the server has the signing key that ServiceAccountTokens needs.
func StartWithIdentity(ctx context.Context, config *rest.Config, id *identity.Identity, names ...string) (*Set, error) {
	for _, name := range names {
		if name == ServiceAccountTokens && id == nil {
			return nil, fmt.Errorf("the controller %s needs the server's signing key: start the server with --cluster", name)
		}
		if table[name] == nil {
			return nil, fmt.Errorf("there is no controller %q: %s are", name, strings.Join(Names(), ", "))
		}
	}
	s := &Set{config: rest.CopyConfig(config), identity: id, started: make(chan struct{})}
	s.ctx, s.cancel = context.WithCancel(context.WithoutCancel(ctx))
	s.config.QPS = -1 // the server has its own flow control
	s.config.UserAgent = ManagerName
	s.config.Wrap(func(next http.RoundTripper) http.RoundTripper { return ending{s.ctx, next, &s.sending} })
	client, err := kubernetes.NewForConfig(s.config)
	if err != nil {
		return nil, fmt.Errorf("make the controllers' client: %w", err)
	}
	contents, err := metadata.NewForConfig(s.config)
	if err != nil {
		return nil, fmt.Errorf("make the controllers' client: %w", err)
	}
	s.client = client
	s.metadata = metadataOnly{metadatainformer.NewSharedInformerFactory(contents, 0)}
	s.shared = informers.NewSharedInformerFactoryWithOptions(client, 0, informers.WithTransform(DropManagedFields))
	release := context.AfterFunc(ctx, s.cancel)
	for _, name := range names {
		if err = table[name](s); err != nil {
			err = fmt.Errorf("start the controller %s: %w", name, err)
			break
		}
	}
	if !release() {
		err = context.Cause(ctx)
	}
	if err != nil {
		close(s.started) // the garbage collector waits for this even if its context has ended
		s.Stop()
		return nil, err
	}
	s.shared.Start(s.ctx.Done())
	close(s.started)
	return s, nil
}

// workers is how many objects of one kind a controller looks at at a time: kube-controller-manager's default.
const workers = 5

// run runs a controller until the Set is stopped. The error is that of its constructor, and is returned.
func (s *Set) run(c interface{ Run(context.Context, int) }, err error) error {
	if err == nil {
		s.running.Go(func() { c.Run(s.ctx, workers) })
	}
	return err
}

// clientAs returns a client that writes under another name than kube-controller-manager's.
func (s *Set) clientAs(name string) (kubernetes.Interface, error) {
	config := rest.CopyConfig(s.config)
	config.UserAgent = name
	return kubernetes.NewForConfig(config)
}

// DropManagedFields is an informer's transform: no part of Kubernetes reads managed fields in its cache.
func DropManagedFields(o any) (any, error) {
	if m, err := meta.Accessor(o); err == nil {
		m.SetManagedFields(nil)
	}
	return o, nil
}

// WaitForSync waits until the informers of the controllers are synced. It returns an error if the context ends or after syncLimit.
func (s *Set) WaitForSync(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, syncLimit)
	defer cancel()
	for kind, synced := range s.shared.WaitForCacheSync(limited.Done()) {
		if !synced {
			return fmt.Errorf("no answer about %s within %v", kind, syncLimit)
		}
	}
	return nil
}

// Stop stops the controllers and waits for them. It can be called several times.
func (s *Set) Stop() {
	if s == nil {
		return
	}
	s.cancel()
	s.running.Wait()
	s.shared.Shutdown()
	// The controller of load balancers does not wait for its workers, whose last write could undo a Restore.
	s.sending.Lock()
	defer s.sending.Unlock()
}
