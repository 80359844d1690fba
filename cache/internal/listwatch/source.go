// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"

	"github.com/wherry-dev/wherry/cache/internal/store"
)

// MaxWait is how long a read or GetInformer waits for the cache at most.
const MaxWait = 2 * time.Minute

// Config is what all sources of a cache have in common.
type Config struct {
	REST   *rest.Config
	HTTP   *http.Client
	Scheme *runtime.Scheme
	Log    logr.Logger

	// WatchErrorHandler and NewInformer are the user's, or nil.
	WatchErrorHandler toolscache.WatchErrorHandlerWithContext
	NewInformer       func(toolscache.ListerWatcher, runtime.Object, time.Duration, toolscache.Indexers) toolscache.SharedIndexInformer
	// SkipForbidden says that nobody should wait for a single namespace that is forbidden.
	SkipForbidden bool

	// IsOptional reports whether the server need not have a kind.
	IsOptional func(schema.GroupVersionKind) bool
	// UnreadableError returns the error for reads of an object that cannot be read.
	UnreadableError func(gvk schema.GroupVersionKind, key types.NamespacedName, cause error) error
}

// Hooks tell the owner of a source what has happened. They must not block.
type Hooks struct {
	// Forbidden is called once, when the server first refuses the scope as forbidden.
	Forbidden func()
	// Restored is called when the server is found to be restored from a backup.
	Restored func()
}

// Source lists and watches the objects of one kind in one scope.
type Source struct {
	*requester
	mapping *meta.RESTMapping
	hooks   Hooks
	shared  toolscache.SharedIndexInformer
	store   *store.Store

	health     *health
	continuity continuity
	restore    *restoreState

	lists, liveReads atomic.Uint64
	watches          atomic.Int32 // that are open and past their list
	// shortWatches is the number of watches in a row that ended before minWatch, without an event.
	shortWatches atomic.Int32
	// cutLists is the number of streamed lists in a row that were closed before their end.
	cutLists atomic.Int32
	// latestListed is the version of the last list that asked for the latest state.
	latestListed atomic.Pointer[string]
	removed      atomic.Bool // see IsRemoved
	// trackers is the number of event handlers of TrackReads, and otherHandlers that of the rest.
	trackers, otherHandlers atomic.Int32
	requiring               atomic.Int32 // see CountRequiring

	versionWanted chan struct{} // see AskForVersion
	listAgain     chan struct{} // see retryTransform
}

// New returns a source. It sends no request. example is an empty object of the kind in the form to be stored. SetTransform of the
// source's informer changes scope.
func New(config *Config, example runtime.Object, gvk schema.GroupVersionKind, mapping *meta.RESTMapping, scope *Scope, hooks Hooks) (*Source, error) {
	r, err := newRequester(config, example, gvk, mapping, scope)
	if err != nil {
		return nil, err
	}
	s := &Source{requester: r, mapping: mapping, hooks: hooks, versionWanted: make(chan struct{}, 1), listAgain: make(chan struct{})}
	s.health = &health{
		handler: config.WatchErrorHandler, log: config.Log.WithValues("kind", gvk.String()), forbidden: hooks.Forbidden, changed: make(chan struct{}),
	}
	// A user's NewInformer may list before it returns, and so before there is a store.
	s.restore = &restoreState{store: func() string { return s.store.Version() }, noticed: make(chan struct{})}
	if s.shared, err = s.newSharedInformer(example); err != nil {
		return nil, err
	}
	s.store = store.New(s.shared.GetIndexer(), gvk, r.namespaced, config.Log)
	return s, nil
}

// Store returns the store that the source fills.
func (s *Source) Store() *store.Store { return s.store }

// Version returns the resourceVersion that the store has reached, or "" if it has none that can be trusted.
func (s *Source) Version() string { return s.restore.storeVersion() }

// IsRemoved reports whether an optional kind was removed from the server, and no watch has worked since. It is cheap enough for
// every read.
func (s *Source) IsRemoved() bool { return s.removed.Load() }

// CountHandlers adds n to the number of event handlers, which decides what happens when the server loses the kind.
func (s *Source) CountHandlers(n int, trackReads bool) {
	if trackReads {
		s.trackers.Add(int32(n))
	} else {
		s.otherHandlers.Add(int32(n))
	}
}

// CountRequiring adds n to the number of handlers that do not expect the server to lose the kind.
func (s *Source) CountRequiring(n int) { s.requiring.Add(int32(n)) }

// Run fills the store until ctx is done. It returns when all event handlers have ended.
func (s *Source) Run(ctx context.Context) {
	var work sync.WaitGroup
	defer work.Wait()
	work.Go(func() { s.retryTransforms(ctx) })
	s.shared.RunWithContext(logr.NewContext(ctx, s.health.log))
}

// Status says how a source is doing.
type Status struct {
	// Lists counts complete lists of the reflector, and LiveReads the requests of List.
	Lists, LiveReads uint64
	// Err is why the store is not up to date. It is nil again when a watch works.
	Err error
	// Watching says that a watch is open.
	Watching bool
	// Current says that nothing casts doubt on the store: the watch has recently shown that it works, and no restore is suspected.
	Current bool
	// Resumed is when a watch was last resumed after an interruption, or zero if the kind was listed since. A server that was
	// restored in that gap, and has passed the old version, looks healthy although the store has objects that it lacks.
	Resumed time.Time
	// ChangesLabels says that the transform has changed a label, so that the server cannot apply the label selectors of reads.
	ChangesLabels bool
	// Packed says that objects are stored packed.
	Packed bool
}

// Status returns the state of the source.
func (s *Source) Status() Status {
	status := Status{
		Lists: s.lists.Load(), LiveReads: s.liveReads.Load(), Err: s.health.latestError(), Watching: s.watches.Load() > 0,
		ChangesLabels: s.changesLabels.Load(), Packed: s.packed != nil, Resumed: s.continuity.lastResumed(),
	}
	_, _, mayBeRestored := s.restore.counts()
	watchWorks := status.Err == nil && s.continuity.hasRecentSign(status.Watching)
	status.Current = watchWorks && !mayBeRestored && s.Version() != ""
	return status
}

// WaitForList waits until the store has the first list. It gives up when ctx is done, when the server refuses the kind, or after
// MaxWait. If stopped or left is closed, it returns ErrAbandoned.
func (s *Source) WaitForList(ctx context.Context, stopped, left <-chan struct{}) error {
	limit := time.NewTimer(MaxWait)
	defer limit.Stop()

	changed, earlier := s.health.latest()
	if s.refusesList(earlier) {
		if s.config.SkipForbidden && s.scope.Namespace != "" && s.health.everForbidden() {
			return earlier // a worker that waits for the next attempt would be missed by other namespaces
		}
		if errors.As(earlier, new(transformError)) {
			return earlier // only a whole list would show whether it works now
		}
		// A permission may have been granted since, and the reflector's next attempt may be a minute away. If this request
		// is refused too, that counts as a new failure.
		s.AskForVersion()
	}

	for {
		select {
		case <-s.shared.HasSyncedChecker().Done():
			return nil
		case <-stopped:
			return ErrAbandoned
		case <-left:
			return ErrAbandoned
		case <-ctx.Done():
			return TimeoutError(ctx, s.gvk, s.health.latestError())
		case <-limit.C:
			return TimeoutError(ctx, s.gvk, s.health.latestError())
		case <-changed:
			var err error
			if changed, err = s.health.latest(); s.refusesList(err) {
				return err
			}
		}
	}
}

// refusesList reports whether err is a refusal that keeps the store from being filled. After the first list it can only be
// about the watch, and the store is about to be ready.
func (s *Source) refusesList(err error) bool { return IsRefusal(err) && s.lists.Load() == 0 }
