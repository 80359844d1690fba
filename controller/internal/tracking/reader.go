// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking

import (
	"context"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/internal/reads"
)

// recheckAfter is when a key is reconciled again if a live read was ahead of the watch.
const recheckAfter = time.Minute

// reader is the latest reconcile of a key. The client finds it in the context.
type reader[request comparable] struct {
	run     *run[request]
	key     request
	name    types.NamespacedName // what the key is or embeds, or empty
	subject extension.Feed       // has the object that name stands for; nil if that is unknown
	notes   []*note[*reader[request]]
	active  *activity // nil when the reconcile has ended
}

// activity is what a reader needs only during its reconcile.
type activity struct {
	got      map[gotObject]bool
	hasRead  bool
	followed []schema.GroupKind // the kinds of which every change that was read queues the key
}

type gotObject struct {
	feed extension.Feed
	key  types.NamespacedName
}

// isGone reports whether the object of the key does not exist. If it comes back, another source queues the key.
func (r *reader[request]) isGone() bool {
	if r.subject == nil {
		return false
	}
	version, known := r.subject.Version(r.name)
	return known && version == ""
}

// ObserveRead implements extension.ReadObserver.
func (r *reader[request]) ObserveRead(ctx context.Context, read extension.Read, do func() error) error {
	if !r.tracks(read) {
		return do()
	}
	if read.IsMissing {
		r.noteMissing(read)
		return do()
	}

	// The note comes before the read, so that no change falls between them.
	w, err := r.follow(ctx, read)
	switch {
	case err != nil && r.run.ctx.Err() != nil:
		return do() // the controller stops, and the reconcile may finish its work
	case err != nil && read.Live && !meta.IsNoMatchError(err):
		return fmt.Errorf("TrackReads cannot watch %s: %w; let the manager's cache list and watch it there, or read it with the API reader", read.Kind.Kind, err)
	case err != nil:
		return err // the cache would have given the same reason
	}

	unwatched := w.feed.IsRemoved()
	if !unwatched {
		w.wasRemoved.Store(false) // the kind may go again before the upkeep has seen it back
	}
	err = do()
	if read.Live && apierrors.IsNotFound(err) && !meta.IsNoMatchError(err) && w.feed.IsRemoved() {
		err = do() // the client learns of the removal from the first answer
	}

	switch {
	case meta.IsNoMatchError(err): // the kind was removed, and may come back without an object
		r.noteMissing(read)
	case unwatched: // the kind is back before its watch, which would say nothing of what is deleted meanwhile
		r.run.enqueue(r.key, retryInterval, read.Key)
	case err == nil && read.Live:
		r.recheckIfAhead(w, read)
	}
	return err
}

// tracks reports whether a read needs a note.
func (r *reader[request]) tracks(read extension.Read) bool {
	if read.Cache != r.run.cache {
		return false
	}
	r.run.sawRead.Store(true)
	if !read.IsList && (read.Key.Name == "" || r.run.declared.isOwnObject(r.name, read.Kind.GroupKind(), read.Key)) {
		return false
	}
	r.run.mu.Lock()
	defer r.run.mu.Unlock()
	return r.active != nil // a goroutine may outlive the reconcile
}

// follow makes later changes to the result of a read queue the key. Even if it fails, it leaves a note: the reconciler may
// ignore the error, and must hear when the kind is installed or allowed.
func (r *reader[request]) follow(ctx context.Context, read extension.Read) (*watch[request], error) {
	w, err := r.run.watchFor(ctx, read)
	if err != nil {
		r.noteMissing(read)
		return nil, err
	}
	if !w.feed.Namespaced() {
		read.Key.Namespace = "" // reads ignore it
	} else if !read.IsList && read.Key.Namespace == "" {
		return w, nil // there is no such object
	}
	err = w.subscription.Await(ctx, read.Key.Namespace) // before the note, or the first list would queue the key
	r.note(w, read)
	if w.feed.IsStopped() { // the upkeep may have passed this watch already
		r.noteMissing(read)
	}
	return w, err
}

func (r *reader[request]) note(w *watch[request], read extension.Read) {
	r.run.mu.Lock()
	defer r.run.mu.Unlock()
	a := r.active
	if a == nil {
		return
	}

	if r.isSubject(read) {
		r.subject = w.feed
	}
	a.hasRead = true
	if len(w.owns)+len(w.filters) == 0 && !slices.Contains(a.followed, w.kind) {
		a.followed = append(a.followed, w.kind)
	}

	if read.IsList {
		s := &selector{labels: read.Labels, live: read.Live}
		if s.labels != nil {
			s.labels = s.labels.DeepCopySelector() // it may be a map of the caller's
		}
		if read.Fields != nil {
			s.fields = read.Fields.Requirements()
		}
		r.notes = append(r.notes, w.notes.addList(r, read.Key.Namespace, s)...)
	} else if got := (gotObject{w.feed, read.Key}); !a.got[got] {
		if a.got == nil {
			a.got = map[gotObject]bool{}
		}
		a.got[got] = true
		r.notes = append(r.notes, w.notes.addGet(r, read.Key.Namespace, read.Key.Name))
	}
}

// isSubject reports whether a read is that of the key's own object in a controller without For: the first read, of a
// watched kind, and with the name of the key. The caller holds the run's mu.
func (r *reader[request]) isSubject(read extension.Read) bool {
	d := r.run.declared
	return d.For == nil && !r.active.hasRead && !read.IsList && read.Key == r.name && d.watches(read.Kind.GroupKind())
}

// recheckIfAhead plans a reconcile if a live read has returned a state that the watch has not seen. Usually its event comes at
// once and replaces the plan. But a watch that has to list again says nothing of an object that came and went meanwhile.
func (r *reader[request]) recheckIfAhead(w *watch[request], read extension.Read) {
	check := func(item runtime.Object) error {
		obj, ok := item.(client.Object)
		if !ok {
			return nil
		}
		key := client.ObjectKeyFromObject(obj)
		declared := r.run.declared.isOwnObject(r.name, w.kind, key) || r.run.declared.isChild(w.owns, r.name, obj)
		if version, _ := w.feed.Version(key); version != obj.GetResourceVersion() && !declared {
			r.run.enqueue(r.key, recheckAfter, key)
		}
		return nil
	}
	if read.IsList {
		_ = meta.EachListItem(read.Into, check) // it fails only for what is no list
	} else {
		_ = check(read.Into)
	}
}

// watcher implements reads.Watcher for one reconcile.
type watcher[request comparable] struct {
	reader     *reader[request]
	controller context.Context // has the Watcher for the other sources
}

func (w watcher[request]) Watches(kind schema.GroupKind) bool {
	r := w.reader
	r.run.mu.Lock()
	followed := r.active != nil && slices.Contains(r.active.followed, kind)
	r.run.mu.Unlock()
	return followed || reads.IsWatched(w.controller, kind)
}
