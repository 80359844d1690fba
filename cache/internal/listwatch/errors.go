// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

var (
	// ErrAbandoned is returned by a wait for the first list if the informer is stopped before then.
	ErrAbandoned = errors.New("the informer was stopped")
	// errWaitedTooLong is the cause of a timeout if MaxWait has passed before the context ended.
	errWaitedTooLong = errors.New("timed out waiting for the informer's initial list")
)

// A transformError reports that the user's transform failed or returned no object.
type transformError struct{ error }

func (e transformError) Unwrap() error { return e.error }

// IsRefusal reports whether a retry is unlikely to help, so that waiting reads should fail with
// err. That is the case if the user's transform fails, or if the server rejects the request, for
// example because it is forbidden, the kind is not installed, or a selector is unsupported.
func IsRefusal(err error) bool {
	if errors.As(err, new(transformError)) {
		return true
	}

	var status apierrors.APIStatus
	if !errors.As(err, &status) {
		return false
	}
	switch code := status.Status().Code; code {
	case http.StatusRequestTimeout, http.StatusConflict, http.StatusGone, http.StatusTooManyRequests:
		return false // these client errors are transient
	default:
		return code >= 400 && code < 500
	}
}

// TimeoutError returns the error for a caller that has given up waiting for the cache, because ctx
// is done or a time limit was reached. apierrors.IsTimeout is true for the error, and errors.Is
// finds the context's error in it.
//
// reasons explain why the informer is not up to date, and are wrapped too. Nil and duplicate
// reasons are left out.
func TimeoutError(ctx context.Context, gvk schema.GroupVersionKind, reasons ...error) error {
	err := fmt.Errorf("%w: %w",
		apierrors.NewTimeoutError("stopped waiting for the cache of "+gvk.String(), 0),
		cmp.Or(ctx.Err(), errWaitedTooLong))

	for _, reason := range append([]error{context.Cause(ctx)}, reasons...) {
		if reason != nil && !errors.Is(err, reason) {
			err = fmt.Errorf("%w: %w", err, reason)
		}
	}
	return err
}

// isExpired reports whether err says that the requested resourceVersion is too old.
func isExpired(err error) bool { return apierrors.IsResourceExpired(err) || apierrors.IsGone(err) }
