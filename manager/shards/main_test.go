// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/bits"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"go.uber.org/goleak"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/sharding"
	"k8s.io/client-go/rest"
	"k8s.io/utils/ptr"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/manager"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
	"github.com/wherry-dev/wherry/manager/shards"
)

func TestMain(m *testing.M) {
	log.SetLogger(logr.Discard())
	goleak.VerifyTestMain(m)
}

// lease is the LeaderElectionID of the operator in these tests.
const lease = "op.example.com"

// lasts is the default LeaseDuration.
const lasts = 15 * time.Second

// world is an API server whose ConfigMaps an operator reconciles: it copies the
// value "want" to "done". It checks that only the owner of an object's shard writes it.
type world struct {
	*testing.T
	server     *servertest.Server
	namespaces []string

	mu        sync.Mutex
	processes map[string]string          // name of the process by the identity in its leases
	wrote     map[string]int             // writes by each process
	caches    map[string][]client.Reader // of the shards that each process has run
}

func newWorld(t *testing.T, namespaces int) *world {
	w := &world{T: t, server: servertest.New(), processes: map[string]string{}, wrote: map[string]int{}, caches: map[string][]client.Reader{}}
	for i := range namespaces {
		ns := fmt.Sprintf("%d-team", i) // the last characters of a name hardly change the hash
		w.namespaces = append(w.namespaces, ns)
		w.touch(ns, "0")
	}
	w.server.Intercept(w.check)
	return w
}

// touch gives the operator work in a namespace.
func (w *world) touch(namespace, want string) {
	cm := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "object"}}
	w.server.Load(cm)
	cm.Data = map[string]string{"want": want, "done": cm.Data["done"]}
	w.server.Put(cm)
}

// unfinished returns the namespaces in which the operator has not done its work.
func (w *world) unfinished() (left []string) {
	for _, ns := range w.namespaces {
		cm := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "object"}}
		if !w.server.Load(cm) || cm.Data["want"] != cm.Data["done"] {
			left = append(left, ns)
		}
	}
	return left
}

// processHeader has the name of the process that sent a request.
const processHeader = "X-Process"

// check is called by the server for each request. A write is wrong unless the lease of the object's shard belongs to its sender
// at this moment.
func (w *world) check(r *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
	if r.Verb == servertest.List || r.Verb == servertest.Watch || r.Verb == http.MethodGet {
		return serve()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	process := r.Header.Get(processHeader)
	switch r.Resource {
	case "leases":
		var body coordinationv1.Lease
		if err := json.Unmarshal(r.Body, &body); err == nil && r.Verb != http.MethodDelete && ptr.Deref(body.Spec.HolderIdentity, "") != "" {
			w.processes[replicaOf(&body)] = process
		}
	case "configmaps":
		w.wrote[process]++
		if owners := ownersOf(r.Namespace, w.leases()); len(owners) != 1 || w.processes[owners[0]] != process {
			w.Errorf("%s: %s sent %s, but the owners of its shard are %q", time.Now().Format(time.TimeOnly), process, r, owners)
		}
	}
	return serve()
}

func replicaOf(l *coordinationv1.Lease) string {
	replica, _, _ := strings.Cut(ptr.Deref(l.Spec.HolderIdentity, ""), "/")
	return replica
}

// ownersOf returns the replicas that have one of these leases for a namespace.
func ownersOf(namespace string, leases []*coordinationv1.Lease) (replicas []string) {
	hash, _ := strconv.ParseUint(sharding.HashField(namespace), 16, 64)
	for _, l := range leases {
		count, _ := strconv.ParseUint(l.Labels["shards.wherry.dev/count"], 10, 64)
		if shard, _ := bits.Mul64(hash, count); l.Name == lease || l.Labels["shards.wherry.dev/shard"] == fmt.Sprint(shard) {
			replicas = append(replicas, replicaOf(l))
		}
	}
	return replicas
}

// leases returns the leases of shards and of a plain leader that have a holder and have not expired.
func (w *world) leases() (valid []*coordinationv1.Lease) {
	for i := range 17 {
		l := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: fmt.Sprintf("%s-shard-%d", lease, i)}}
		if i == 16 {
			l.Name = lease
		}
		if w.server.Load(l) && replicaOf(l) != "" && replicaOf(l) != "shards.wherry.dev" && time.Since(l.Spec.RenewTime.Time) < lasts {
			valid = append(valid, l)
		}
	}
	return valid
}

// owned returns how many shards each process has.
func (w *world) owned() map[string]int {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := map[string]int{}
	for _, l := range w.leases() {
		n[w.processes[replicaOf(l)]]++
	}
	return n
}

// cachesOf returns the caches of the shards that a process has run.
func (w *world) cachesOf(process string) []client.Reader {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.caches[process])
}

// process is a replica of the operator, with a connection that can fail.
type process struct {
	manager.Manager
	name  string
	count int // of shards; 0 for plain leader election
	link  *link
	stop  context.CancelFunc
	ended chan struct{}
	err   error // of Start; set before ended is closed
}

// start starts a replica.
func (w *world) start(name string, count int, change ...func(*manager.Options, *shards.Options)) *process {
	w.Helper()
	p := &process{name: name, count: count, ended: make(chan struct{}), link: newLink(name)}
	config := w.server.Config()
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { return &connection{p.link, next} })
	options := manager.Options{
		Metrics: metricsserver.Options{BindAddress: "0"}, LeaderElectionID: lease, LeaderElectionNamespace: "default",
		MapperProvider: func(*rest.Config, *http.Client) (meta.RESTMapper, error) { return w.server.Mapper(), nil },
	}
	sharding := shards.Options{Count: count, Setup: func(m manager.Manager) error {
		w.mu.Lock()
		w.caches[name] = append(w.caches[name], m.GetCache())
		w.mu.Unlock()
		return ctrl.NewControllerManagedBy(m).For(&corev1.ConfigMap{}).Complete(&copier{m.GetClient(), p.link})
	}}
	for _, c := range change {
		c(&options, &sharding)
	}
	m, err := newManager(config, options, sharding)
	p.Manager = m
	if err != nil {
		w.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	p.stop = cancel
	go func() {
		defer close(p.ended)
		p.err = m.Start(ctx)
	}()
	return p
}

// newManager returns a manager with plain leader election if there are no shards.
func newManager(config *rest.Config, o manager.Options, sharding shards.Options) (manager.Manager, error) {
	if sharding.Count > 0 {
		return shards.NewManager(config, o, sharding)
	}
	o.LeaderElection, o.LeaderElectionReleaseOnCancel, o.Controller.EnableWarmup = true, true, new(true)
	m, err := manager.New(config, o)
	if err != nil {
		return nil, err
	}
	return m, sharding.Setup(m)
}

// end stops replicas and waits for them.
func (w *world) end(all ...*process) {
	w.Helper()
	for _, p := range all {
		p.link.set(up)
		p.stop()
	}
	for _, p := range all {
		if <-p.ended; p.err != nil {
			w.Errorf("%s: %v", p.name, p.err)
		}
	}
}

// copier is the reconciler.
type copier struct {
	client client.Client
	link   *link
}

func (c *copier) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	cm := &corev1.ConfigMap{}
	if err := c.client.Get(ctx, req.NamespacedName, cm); err != nil || cm.Data["done"] == cm.Data["want"] {
		return reconcile.Result{}, client.IgnoreNotFound(err)
	}
	cm.Data["done"] = cm.Data["want"]
	c.link.waitWhileFrozen(context.Background()) // a frozen process does not notice that its context ends
	return reconcile.Result{}, c.client.Update(ctx, cm)
}

// The states of a link.
type state int

const (
	up        state = iota
	cut             // requests fail, and watches end
	leasesCut       // only requests for leases fail: the process goes on until its leases end
	leaderCut       // only requests for the lease of the leader fail
	frozen          // the process does nothing
)

// link is the connection of a process to the server, and whether the process is frozen.
type link struct {
	name   string
	mu     sync.Mutex
	state  state
	thawed chan struct{} // closed unless the process is frozen
	alive  context.Context
	cut    context.CancelFunc // ends alive
}

func newLink(name string) *link {
	l := &link{name: name, thawed: make(chan struct{})}
	close(l.thawed)
	l.alive, l.cut = context.WithCancel(context.Background())
	return l
}

func (l *link) set(s state) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.state == frozen && s != frozen {
		close(l.thawed)
	}
	if l.state != frozen && s == frozen {
		l.thawed = make(chan struct{})
	}
	if s == cut {
		l.cut()
	} else if l.state == cut {
		l.alive, l.cut = context.WithCancel(context.Background())
	}
	l.state = s
}

func (l *link) is(s state) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state == s
}

func (l *link) waitWhileFrozen(ctx context.Context) {
	l.mu.Lock()
	thawed := l.thawed
	l.mu.Unlock()
	select {
	case <-thawed:
	case <-ctx.Done():
	}
}

// connection sends the requests of a process through its link.
type connection struct {
	*link
	next http.RoundTripper
}

var errCut = errors.New("the connection is cut")

func (c *connection) RoundTrip(req *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancel(req.Context())
	c.mu.Lock()
	alive := c.alive
	c.mu.Unlock()
	unhook := context.AfterFunc(alive, cancel)
	done := func() { unhook(); cancel() }
	req = req.Clone(ctx)
	req.Header.Set(processHeader, c.name)
	c.waitWhileFrozen(ctx)
	select {
	case <-time.After(time.Duration(rand.IntN(50)) * time.Millisecond):
	case <-ctx.Done():
	}
	if alive.Err() != nil || ctx.Err() != nil || c.is(leasesCut) && strings.Contains(req.URL.Path, "/leases") ||
		c.is(leaderCut) && strings.HasSuffix(req.URL.Path, "/"+lease) {
		done()
		if req.Body != nil {
			_ = req.Body.Close()
		}
		return nil, cmp.Or(context.Cause(req.Context()), errCut)
	}
	resp, err := c.next.RoundTrip(req)
	if err != nil {
		done()
		return nil, err
	}
	if req.URL.Query().Get("watch") == "" { // an answer that has arrived can be read
		body, err := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		resp.Body = io.NopCloser(bytes.NewReader(body))
		c.waitWhileFrozen(ctx)
		done()
		return resp, err
	}
	resp.Body = &closing{resp.Body, done}
	return resp, nil
}

type closing struct {
	io.ReadCloser
	done func()
}

func (c *closing) Close() error {
	defer c.done()
	return c.ReadCloser.Close()
}
