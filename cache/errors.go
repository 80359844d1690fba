// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// ErrCacheNotStarted is returned by reads of a cache that was not started.
type ErrCacheNotStarted struct{}

// Error implements error.
func (*ErrCacheNotStarted) Error() string {
	return "the cache is not started, can not read objects"
}

// ErrResourceNotCached is returned by reads of a kind that has no informer, if Options.ReaderFailOnMissingInformer
// is set.
type ErrResourceNotCached struct {
	// GVK is the kind that was read.
	GVK schema.GroupVersionKind
}

// Error implements error.
func (e ErrResourceNotCached) Error() string {
	return fmt.Sprintf("%s is not cached: get its informer or watch it first, or unset ReaderFailOnMissingInformer", e.GVK)
}

var (
	// errStopped is returned by calls that wait for an informer that is stopped.
	errStopped = errors.New("the informer was stopped")
	// errNotInUse means that a namespace would be cached, but nothing has needed its informer so far.
	errNotInUse = errors.New("the namespace has no informer yet")
	// errWaitedTooLong ends a wait for an informer after maxSyncWait.
	errWaitedTooLong = errors.New("the informer has not listed the objects in time")
	// errBehindOwnWrite is why a read of a filled cache waits.
	errBehindOwnWrite = errors.New("the watch has not brought an own write; client.DisableReadYourWritesConsistency reads without it")
)

// transformError is the error of a user's transform that failed or returned no object.
type transformError struct{ error }

func (e transformError) Unwrap() error { return e.error }

// fixedError has a text that programs written for controller-runtime match, so its advice goes to the log.
type fixedError struct{ text, advice string }

func (e fixedError) Error() string { return e.text }

const unknownNamespaceText = "unknown namespace for the cache"

// unknownNamespace returns the error of a read in a namespace that is not cached. It is not a NotFound error, because then a
// caller might create an object that exists.
func unknownNamespace(gvk schema.GroupVersionKind, cached []string) error {
	slices.Sort(cached)
	return fixedError{unknownNamespaceText, fmt.Sprintf("%s is cached in %s only; add the namespace to DefaultNamespaces or ByObject, or read with the API reader",
		gvk, strings.Join(cached, ", "))}
}

// noIndex returns the error of a List by a field that has no index.
func noIndex(gvk schema.GroupVersionKind, field string) error {
	return fixedError{"Index with name " + fieldIndex + field + " does not exist",
		fmt.Sprintf("%s has no index on field %q; register it with IndexField before use", gvk, field)}
}

// readError returns the error that the caller of a read gets. It logs the advice of a fixedError, but only once: some programs
// expect such errors.
func (c *informerCache) readError(ctx context.Context, err error, read, namespace string) error {
	fixed, ok := errors.AsType[fixedError](err)
	if !ok {
		return err
	}
	if fixed.text == unknownNamespaceText {
		err = c.markUnwatched(ctx, fmt.Errorf("unable to %s because of %w", read, fixed), namespace)
	}
	if _, logged := c.advised.LoadOrStore(fixed.advice, true); !logged {
		c.log.Info("The cache cannot answer a read", "error", err.Error(), "advice", fixed.advice)
	}
	return err
}

// otherShard returns the error of a read in a namespace that is in another shard. It is not a NotFound error, for the same
// reason.
func otherShard(gvk schema.GroupVersionKind, ns string) error {
	return fmt.Errorf("namespace %q is in another shard: this cache does not hold its objects of %s; read them with the API reader, or add the kind to Whole in shards.Options", ns, gvk)
}

// isRefusal reports whether a retry is unlikely to help, so that waiting reads should fail with err: the server refuses the
// request (forbidden, not installed, an unsupported selector), or the user's transform fails.
func isRefusal(err error) bool {
	if errors.As(err, new(transformError)) {
		return true
	}
	var status apierrors.APIStatus
	if !errors.As(err, &status) {
		return false
	}
	switch code := status.Status().Code; code {
	case http.StatusRequestTimeout, http.StatusConflict, http.StatusGone, http.StatusTooManyRequests:
		return false
	default:
		return code >= 400 && code < 500
	}
}

// timeoutError returns the error of a wait that ended because ctx is done or its own limit was reached. apierrors.IsTimeout
// is true for it, and errors.Is finds the context's error. reasons say why the informer is not up to date, or are nil.
func timeoutError(ctx context.Context, gvk schema.GroupVersionKind, reasons ...error) error {
	err := fmt.Errorf("%w: %w", apierrors.NewTimeoutError("stopped waiting for the cache of "+gvk.String(), 0), cmp.Or(ctx.Err(), errWaitedTooLong))
	for _, why := range append([]error{context.Cause(ctx)}, reasons...) {
		if why != nil && !errors.Is(err, why) {
			err = fmt.Errorf("%w: %w", err, why)
		}
	}
	return err
}
