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

// health tracks whether the lists and watches of an informer work, and reports it if they do not.
type health struct {
	handler   toolscache.WatchErrorHandlerWithContext // the user's, or nil
	log       logr.Logger
	forbidden func() // is called when the server first says so

	mu           sync.Mutex
	wasForbidden bool
	err          error         // the latest failure; nil after a watch has worked since
	changed      chan struct{} // closed and replaced at each failure
	logged       string        // the text of the latest failure in the log
	logAgain     time.Time     // when the same text may be logged again
	logInterval  time.Duration // between the latest entry and logAgain
}

// maxLogInterval is the longest time between two log entries for a failure that persists.
const maxLogInterval = 5 * time.Minute

// succeeded is called when a watch has lasted for minWatch. A successful list is not enough: the watch after it may fail.
func (h *health) succeeded() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.err, h.logged = nil, ""
}

// reflectorFailed is the reflector's error handler. client-go's default would delay the errors of all informers of the
// process together.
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

// record reports whether an error is a failure, and if so wakes the reads that wait for the informer. The caller holds mu.
func (h *health) record(err error) bool {
	if isExpired(err) {
		return false // normal after a long interruption; the reflector lists again
	}
	h.err = err
	if apierrors.IsForbidden(err) && !h.wasForbidden {
		h.wasForbidden = true
		h.forbidden()
	}
	close(h.changed)
	h.changed = make(chan struct{})
	return true
}

// logError logs a new error at once, and the same error again at growing intervals. The caller holds mu.
func (h *health) logError(err error) {
	now := time.Now()
	switch text := err.Error(); {
	case text != h.logged:
		h.logged, h.logInterval = text, 2*time.Second
	case now.Before(h.logAgain):
		return
	default:
		h.logInterval = min(2*h.logInterval, maxLogInterval)
	}
	h.logAgain = now.Add(h.logInterval)
	h.log.Error(err, "The cache of a kind cannot be filled or kept up to date, will keep trying", "advice", advice(err))
}

// advice says what to do about a failure of an informer.
func advice(err error) string {
	switch {
	case errors.As(err, new(transformError)):
		return "correct the transform or the object"
	case apierrors.IsForbidden(err):
		return "allow list and watch of the kind in the program's role, or add the kind to client.CacheOptions.DisableFor"
	case apierrors.IsMethodNotSupported(err):
		return "the server cannot list or watch the kind: add it to client.CacheOptions.DisableFor"
	case apierrors.IsNotFound(err):
		return "install the kind, or call RemoveInformer"
	case apierrors.IsBadRequest(err):
		return "check the selectors in cache.Options"
	}
	return "if this persists, check the API server and the connection to it"
}

// latest returns a channel that is closed at the next failure, and the latest one, which is nil while watches work.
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
