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

// recheckAfter is the delay before a key is reconciled again if a live read (one from the API
// server) was ahead of the watch. See recheckIfAhead.
const recheckAfter = time.Minute

// A reader records what the latest reconcile of a key has read. The client finds it in the
// reconcile's context, and passes each read through ObserveRead.
type reader[request comparable] struct {
	run     *run[request]
	key     request
	name    types.NamespacedName      // the NamespacedName in key; empty if key has none
	subject extension.Feed            // the informers with the key's own object; nil if unknown
	notes   []*note[*reader[request]] // the dependencies, which events are matched against
	active  *activity                 // nil when the reconcile has ended
}

// An activity is the state that a reader needs only while its reconcile is running.
type activity struct {
	notedGets map[gotObject]bool // prevents a second note for a repeated Get
	hasRead   bool               // at least one read has been noted

	// followedKinds are the kinds that were read and have neither an Owns watch nor a filter, so
	// that every change to what was read queues the key.
	followedKinds []schema.GroupKind
}

// A gotObject identifies the object of a Get.
type gotObject struct {
	feed extension.Feed
	key  types.NamespacedName
}

// isGone reports whether the key's own object is known not to exist. The notes can then be dropped,
// because another source queues the key if the object is created again.
func (r *reader[request]) isGone() bool {
	if r.subject == nil {
		return false
	}
	version, known := r.subject.Version(r.name)
	return known && version == ""
}

// ObserveRead implements extension.ReadObserver. It arranges for the key to be queued when the
// result of the read changes, and then calls do to perform the read.
func (r *reader[request]) ObserveRead(ctx context.Context, read extension.Read, do func() error) error {
	if !r.tracks(read) {
		return do()
	}
	if read.IsMissing {
		r.noteMissing(read)
		return do()
	}

	// Add the note before reading, so that no change can slip in between.
	w, err := r.follow(ctx, read)
	switch {
	case err != nil && r.run.ctx.Err() != nil:
		return do() // the controller is stopping, so let the reconcile finish untracked
	case read.Live && apierrors.IsTimeout(err): // an outage, which no option or permission ends
		return fmt.Errorf("TrackReads cannot watch %s: %w", read.Kind.Kind, err)
	case err != nil && read.Live && !meta.IsNoMatchError(err):
		return fmt.Errorf("TrackReads cannot watch %s: %w; let the manager's cache list and watch it there, or read it with the API reader",
			read.Kind.Kind, err)
	case err != nil:
		return err // the read itself would fail for the same reason
	}

	unwatched := w.feed.IsRemoved()
	if !unwatched {
		// The kind exists. Record that now, or noticeRemovals would miss a second removal that
		// happens before its next check.
		w.wasRemoved.Store(false)
	}

	err = do()
	if read.Live && apierrors.IsNotFound(err) && !meta.IsNoMatchError(err) && w.feed.IsRemoved() {
		// The client has only just learned that the kind was removed. Read again to get the "no
		// matches for kind" error.
		err = do()
	}

	switch {
	case meta.IsNoMatchError(err):
		// The kind was removed. If it comes back without objects, no event will announce that.
		r.noteMissing(read)
	case unwatched:
		// The kind is back, but its watch has not resumed yet and would miss a deletion.
		r.run.enqueue(r.key, retryInterval, read.Key)
	case err == nil && read.Live:
		r.recheckIfAhead(w, read)
	}
	return err
}

// tracks reports whether a read needs a note. It needs none if it uses another cache, has no name
// to get, gets the key's own object, or comes after the reconcile has ended.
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

// follow arranges for later changes to the result of read to queue the key. It leaves a note even
// if it fails, because the reconciler may ignore the error and must still run again when the kind
// is installed or access is granted.
func (r *reader[request]) follow(ctx context.Context, read extension.Read) (*watch[request], error) {
	w, err := r.run.watchFor(ctx, read)
	if err != nil {
		r.noteMissing(read)
		return nil, err
	}

	if !w.feed.Namespaced() {
		read.Key.Namespace = "" // reads of a cluster-scoped kind ignore the namespace
	} else if !read.IsList && read.Key.Namespace == "" {
		return w, nil // a Get without a namespace can never find an object
	}

	// Wait for the initial list before adding the note, or its events would queue the key.
	err = w.subscription.Await(ctx, read.Key.Namespace)
	r.note(w, read)

	if w.feed.IsStopped() {
		// endWatches may already have woken this watch's readers, and missed the new note.
		r.noteMissing(read)
	}
	return w, err
}

// note records read in the index of w, unless the reconcile has ended.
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
	if len(w.owns)+len(w.filters) == 0 && !slices.Contains(a.followedKinds, w.kind) {
		a.followedKinds = append(a.followedKinds, w.kind)
	}

	if read.IsList {
		s := &selector{labels: read.Labels, live: read.Live}
		if s.labels != nil {
			s.labels = s.labels.DeepCopySelector() // it may share a map with the caller
		}
		if read.Fields != nil {
			s.fields = read.Fields.Requirements()
		}
		r.notes = append(r.notes, w.notes.addList(r, read.Key.Namespace, s)...)
	} else if object := (gotObject{w.feed, read.Key}); !a.notedGets[object] {
		if a.notedGets == nil {
			a.notedGets = map[gotObject]bool{}
		}
		a.notedGets[object] = true
		r.notes = append(r.notes, w.notes.addGet(r, read.Key.Namespace, read.Key.Name))
	}
}

// isSubject guesses whether read gets the key's own object, in a controller that has no For. It
// must be the reconcile's first read, have the key's name, and be of a kind passed to Watches. The
// caller must hold r.run.mu.
func (r *reader[request]) isSubject(read extension.Read) bool {
	d := r.run.declared
	return d.For == nil && !r.active.hasRead && !read.IsList && read.Key == r.name && d.watches(read.Kind.GroupKind())
}

// recheckIfAhead schedules another reconcile if a live read returned a version that the watch has
// not seen. Usually the event arrives at once, and its reconcile replaces the scheduled one. But a
// watch that has to relist sends no event for an object that was created and deleted meanwhile.
func (r *reader[request]) recheckIfAhead(w *watch[request], read extension.Read) {
	check := func(item runtime.Object) error {
		obj, ok := item.(client.Object)
		if !ok {
			return nil
		}
		key := client.ObjectKeyFromObject(obj)
		hasOwnWatch := r.run.declared.isOwnObject(r.name, w.kind, key) || r.run.declared.isChild(w.owns, r.name, obj)
		if version, _ := w.feed.Version(key); version != obj.GetResourceVersion() && !hasOwnWatch {
			r.run.enqueue(r.key, recheckAfter, key)
		}
		return nil
	}

	if read.IsList {
		_ = meta.EachListItem(read.Into, check) // fails only if Into is not a list
	} else {
		_ = check(read.Into)
	}
}

// watcher implements reads.Watcher for one reconcile.
type watcher[request comparable] struct {
	reader     *reader[request]
	controller context.Context // carries the controller's Watcher, which knows the other sources
}

// Watches reports whether every change to a child of this kind queues the key, either through
// tracking or through another source of the controller.
func (w watcher[request]) Watches(kind schema.GroupKind) bool {
	r := w.reader
	r.run.mu.Lock()
	followed := r.active != nil && slices.Contains(r.active.followedKinds, kind)
	r.run.mu.Unlock()
	return followed || reads.IsWatched(w.controller, kind)
}
