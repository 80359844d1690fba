// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package shards

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/embedded"
	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/internal/routing"
)

// forgetAfter is how long a shard remembers the names of objects in other shards. It hears nothing of their deletion.
const forgetAfter = 10 * time.Minute

// maxChannels is how many channels of a controller are checked. It may add and end sources for as long as it runs.
const maxChannels = 16

// lost is logged if events cannot reach their shard.
const lost = "Objects of other shards are not reconciled"

// router implements routing.Router.
type router struct {
	part          *part
	controller    string
	needsElection bool

	mu       sync.Mutex
	watches  []*watch // only appended to
	channels int      // how many were added
}

// channelKey names the same source of a controller in all shards.
type channelKey struct {
	controller string
	number     int
}

// watch is a kind that a controller watches in the cache of its shard.
type watch struct {
	*routing.Watch
	router *router
	gvk    schema.GroupVersionKind

	turn   chan struct{}             // full while the next two are used
	others map[client.ObjectKey]bool // objects of other shards; without a name, a namespace whose objects were listed
	since  time.Time
}

// NewRouter implements routing.Shard.
func (p *part) NewRouter(controller string, needsElection bool) routing.Router {
	return &router{part: p, controller: controller, needsElection: needsElection}
}

// newWatch returns nil for a watch of a channel, of another cache, or of an unknown type, which its source reports.
func (r *router) newWatch(w *routing.Watch) *watch {
	if w.Channel != nil {
		return nil
	}
	own, _ := embedded.Find[extension.Cache](r.part.GetCache())
	used, _ := embedded.Find[extension.Cache](w.Cache)
	gvk, err := apiutil.GVKForObject(w.Object, r.part.GetScheme())
	if used != own || err != nil {
		return nil
	}
	return &watch{Watch: w, router: r, gvk: gvk, turn: make(chan struct{}, 1)}
}

func (r *router) Context(ctx context.Context, source *routing.Watch) context.Context {
	if w := r.newWatch(source); w != nil {
		r.Add(source) // again, because the type may have entered the scheme meanwhile
		r.checkDuplicates()
		return context.WithValue(ctx, handlerKey{}, w)
	}
	return ctx
}

// checkDuplicates reports a controller that gets the same events in all shards, and cannot drop any request.
func (r *router) checkDuplicates() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.needsElection && !slices.ContainsFunc(r.watches, func(w *watch) bool { return w.Reconciled || !r.part.hasAll(w.gvk.GroupKind()) }) {
		r.report("Every shard reconciles the same requests", errors.New("the controller watches only kinds that each shard caches whole, and the kind of its requests is unknown: "+
			"use For and reconcile.Request, or move it from Setup of shards.Options to a manager with another LeaderElectionID"))
	}
}

// checkChannel reports a channel that the sources of several shards read. One source for all of them copies its events.
func (r *router) checkChannel(source *routing.Watch) {
	r.channels++
	last, _ := r.part.replica.channels.Swap(channelKey{r.controller, r.channels}, source)
	if last, ok := last.(*routing.Watch); ok && last != source && last.Channel == source.Channel {
		r.report(lost, errors.New("only one shard gets each event of a channel: call source.Channel once, outside Setup of shards.Options, and send the events in every replica"))
	}
}

func (r *router) Add(source *routing.Watch) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if source.Channel != nil && r.channels < maxChannels {
		r.checkChannel(source)
	}
	w := r.newWatch(source)
	if w == nil || slices.ContainsFunc(r.watches, func(o *watch) bool { return o.gvk == w.gvk && o.Source == w.Source && o.Reconciled == w.Reconciled }) {
		return
	}
	for _, other := range r.watches {
		if err := errors.Join(r.connect(other, w), r.connect(w, other)); err != nil {
			r.report(lost, err)
		}
	}
	r.watches = append(r.watches, w)
}

// connect makes the events of a related kind reach the shards of a reconciled kind.
func (r *router) connect(reconciled, related *watch) error {
	replica, parent, child := r.part.replica, reconciled.gvk.GroupKind(), related.gvk.GroupKind()
	field, listed := replica.fields[child]
	if !reconciled.Reconciled || related.Reconciled || parent == child || listed && field == notDivided || !listed && reconciled.byNamespace() {
		return nil
	}
	if listed || !r.part.widen(child) {
		return fmt.Errorf("a %s can be in another shard than the %s that it concerns: list %[1]s in Whole of shards.Options, and not in ByUID", child.Kind, parent.Kind)
	}
	replica.status.tell("widen "+child.Kind, 0, func() {
		replica.log.Info("Each shard caches all objects of a kind, because they concern objects that are not divided by namespace", "kind", child.Kind, "reconciled", parent.Kind)
	})
	return nil
}

// byNamespace reports whether the namespace of an object decides which shard reconciles it.
func (w *watch) byNamespace() bool {
	p := w.router.part
	if field, listed := p.replica.fields[w.gvk.GroupKind()]; !listed || field == byUID {
		return !listed
	}
	namespaced, err := apiutil.IsGVKNamespaced(w.gvk, p.GetRESTMapper())
	return namespaced && err == nil // in doubt, caching more is correct
}

func (r *router) Owns(ctx context.Context, key client.ObjectKey, sources []string) (bool, error) {
	r.mu.Lock()
	watches := r.watches
	r.mu.Unlock()

	replica, w := r.part.replica, r.kindOf(key, watches)
	if w == nil {
		replica.status.tell("unknown "+r.controller, 0, func() {
			replica.log.Info("Every shard that gets a request of this controller reconciles it, because its kind is unknown. Name it with For", "controller", r.controller)
		})
		return true, nil
	}

	if field, listed := replica.fields[w.gvk.GroupKind()]; listed && field == notDivided {
		if !r.needsElection { // without shards, it would see all objects in every replica
			return true, nil
		}
		replica.status.tell("whole "+r.controller, 0, func() {
			replica.log.Info("Only one shard reconciles each object of a kind in Whole of shards.Options. "+
				"If the controller loads them into memory for every shard, set its NeedLeaderElection to false", "controller", r.controller)
		})
	}

	if owned, err := w.owns(ctx, key, sources); owned || err != nil {
		return owned, err
	}

	// The key is dropped. Say so if its own shard may not get the event.
	for _, source := range sources {
		if i := slices.IndexFunc(watches, func(o *watch) bool { return o.Source == source && o != w }); i < 0 && source != w.Source {
			replica.status.tell("source "+r.controller, 0, func() {
				replica.log.Info("Requests for other shards are dropped, so this source in Setup of shards.Options must send its events to every shard of every replica", "controller", r.controller, "source", source)
			})
		} else if i >= 0 && r.part.layoutOf(watches[i].gvk.GroupKind()).divided {
			watches[i].reportLoss()
		}
	}
	return false, nil
}

// kindOf returns the watch of the kind that a key names, or nil. A controller may reconcile one kind with namespaces and
// one without. Reads of the latter ignore a namespace in the key.
func (r *router) kindOf(key client.ObjectKey, watches []*watch) (found *watch) {
	for _, w := range watches {
		switch namespaced := r.part.layoutOf(w.gvk.GroupKind()).namespaced; {
		case !w.Reconciled:
		case namespaced == (key.Namespace != ""):
			return w
		case !namespaced && found == nil:
			found = w
		}
	}
	return found
}

func (w *watch) owns(ctx context.Context, key client.ObjectKey, sources []string) (bool, error) {
	p, kind := w.router.part, w.gvk.GroupKind()
	if !p.layoutOf(kind).namespaced {
		key.Namespace = ""
	}
	switch {
	case p.replica.fields[kind] == byUID:
		return w.ownsByUID(ctx, key, slices.ContainsFunc(sources, func(s string) bool { return s != w.Source }))
	case key.Namespace == "":
		return crc32.ChecksumIEEE([]byte(key.Name))%uint32(p.count) == uint32(p.number), nil
	}
	return p.has(byNamespace, metav1.ObjectMeta{Namespace: key.Namespace}), nil
}

// ownsByUID is true for an object of the shard, and for one that is gone and not known to have been in another. related
// says that another kind has queued the key. Many keys of other shards will follow then, so it asks for all at once.
func (w *watch) ownsByUID(ctx context.Context, key client.ObjectKey, related bool) (bool, error) {
	p := w.router.part
	err := p.GetCache().Get(context.WithValue(ctx, cacheOnlyKey{}, true), key, w.Object.DeepCopyObject().(client.Object))
	w.turn <- struct{}{}
	defer func() { <-w.turn }()
	if !apierrors.IsNotFound(err) {
		delete(w.others, key)
		return err == nil, err
	}

	if time.Since(w.since) > forgetAfter {
		w.others, w.since = map[client.ObjectKey]bool{}, time.Now()
	}
	if w.others[key] {
		return false, nil
	}

	ask := client.ObjectKey{Namespace: key.Namespace}
	single := !related || w.others[ask]
	if single { // other workers need not wait for this answer
		ask = key
		<-w.turn
	}
	others, err := p.elsewhere(ctx, w.gvk, ask)
	if single {
		w.turn <- struct{}{}
	} else {
		others = append(others, ask)
	}
	if err != nil {
		return false, err
	}

	for _, other := range others {
		w.others[other] = true
	}
	return !w.others[key], nil
}

// reportLoss logs that events of a divided kind concern objects of other shards.
func (w *watch) reportLoss() {
	w.router.report(lost, fmt.Errorf("only one shard gets the events of a %s, but their handler looks for objects of all: list %[1]s in Whole of shards.Options", w.gvk.Kind))
}

// report logs what the user must change. It does not end the replica: the controller may not depend on these events,
// and one object could stop the work on all.
func (r *router) report(message string, err error) {
	replica := r.part.replica
	replica.status.tell(r.controller+": "+err.Error(), time.Minute, func() { replica.log.Error(err, message, "controller", r.controller) })
}
