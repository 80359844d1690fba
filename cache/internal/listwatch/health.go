// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/go-logr/logr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	toolscache "k8s.io/client-go/tools/cache"
)

// health tracks whether the lists and watches of an informer work. It logs their failures, and
// passes them on to the reads that wait for the informer.
type health struct {
	handler     toolscache.WatchErrorHandlerWithContext // the user's, or nil
	log         logr.Logger
	onForbidden func() // called at the first Forbidden error

	mu           sync.Mutex
	wasForbidden bool
	err          error         // the latest failure, or nil if a watch has worked since
	changed      chan struct{} // closed and replaced at each failure
	loggedText   string        // the text of the last error that was logged
	logAgainAt   time.Time     // when the same text may be logged again
	logInterval  time.Duration // the current backoff for logging the same text
}

// maxLogInterval is the longest time between two log entries for a failure that persists.
const maxLogInterval = 5 * time.Minute

// succeeded clears the failure. It is called when a watch has lasted for minWatch. A successful
// list is not enough, because the watch after it may fail.
func (h *health) succeeded() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.err, h.loggedText = nil, ""
}

// reflectorFailed records an error reported by client-go's reflector. It passes the error to the
// user's handler if there is one, and otherwise logs it. We avoid client-go's default handler,
// because its rate limit would make all informers of the process delay each other.
func (h *health) reflectorFailed(ctx context.Context, reflector *toolscache.Reflector, err error) {
	if h.handler == nil || ctx.Err() != nil {
		h.failed(ctx, err)
		return
	}
	h.handler(ctx, reflector, err)
	h.failedQuietly(err)
}

// failedQuietly records an error that need not be logged.
func (h *health) failedQuietly(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.record(err)
}

// failed records and logs an error, unless the informer is stopped.
func (h *health) failed(ctx context.Context, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if ctx.Err() == nil && h.record(err) {
		h.logError(err)
	}
}

// record stores err and wakes the reads that wait for the informer. It returns false, and does
// nothing, if err does not count as a failure. The caller must hold mu.
func (h *health) record(err error) bool {
	if isExpired(err) {
		return false // normal after a long interruption; the reflector lists again
	}

	h.err = err
	if apierrors.IsForbidden(err) && !h.wasForbidden {
		h.wasForbidden = true
		h.onForbidden()
	}

	close(h.changed)
	h.changed = make(chan struct{})
	return true
}

// logError logs a new error at once, and repeats of it with exponential backoff. The caller must
// hold mu.
func (h *health) logError(err error) {
	now := time.Now()
	switch text := err.Error(); {
	case text != h.loggedText:
		h.loggedText, h.logInterval = text, 2*time.Second
	case now.Before(h.logAgainAt):
		return
	default:
		h.logInterval = min(2*h.logInterval, maxLogInterval)
	}

	h.logAgainAt = now.Add(h.logInterval)
	h.log.Error(err, "Failed to sync the cache for a kind, will retry", "advice", advice(err))
}

// advice returns a hint on how to fix an informer's failure.
func advice(err error) string {
	switch {
	case errors.As(err, new(transformError)):
		return "fix the transform function or the object"
	case apierrors.IsForbidden(err):
		return "allow list and watch for the kind in the operator's RBAC role, or add the kind to client.CacheOptions.DisableFor"
	case apierrors.IsMethodNotSupported(err):
		return "the server cannot list or watch the kind: add it to client.CacheOptions.DisableFor"
	case apierrors.IsNotFound(err):
		return "install the CRD, or call RemoveInformer"
	case apierrors.IsBadRequest(err):
		return "check the selectors in cache.Options"
	}
	return "if this persists, check the API server and the connection to it"
}

// latest returns a channel that is closed at the next failure, along with the latest failure. err
// is nil while watches work.
func (h *health) latest() (next <-chan struct{}, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.changed, h.err
}

func (h *health) latestError() error {
	_, err := h.latest()
	return err
}

// everForbidden reports whether the server has refused a request of the reflector as forbidden.
func (h *health) everForbidden() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.wasForbidden
}
