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
	// ErrAbandoned ends a wait for a list that will not come.
	ErrAbandoned = errors.New("the informer was stopped")
	// errWaitedTooLong ends a wait for an informer after MaxWait.
	errWaitedTooLong = errors.New("the informer has not listed the objects in time")
)

// transformError is the error of a user's transform that failed or returned no object.
type transformError struct{ error }

func (e transformError) Unwrap() error { return e.error }

// IsRefusal reports whether a retry is unlikely to help, so that waiting reads should fail with err: the server refuses the
// request (forbidden, not installed, an unsupported selector), or the user's transform fails.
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
		return false
	default:
		return code >= 400 && code < 500
	}
}

// TimeoutError returns the error of a wait that ended because ctx is done or its own limit was reached. apierrors.IsTimeout
// is true for it, and errors.Is finds the context's error. reasons say why the informer is not up to date, or are nil.
func TimeoutError(ctx context.Context, gvk schema.GroupVersionKind, reasons ...error) error {
	err := fmt.Errorf("%w: %w", apierrors.NewTimeoutError("stopped waiting for the cache of "+gvk.String(), 0), cmp.Or(ctx.Err(), errWaitedTooLong))
	for _, why := range append([]error{context.Cause(ctx)}, reasons...) {
		if why != nil && !errors.Is(err, why) {
			err = fmt.Errorf("%w: %w", err, why)
		}
	}
	return err
}

func isExpired(err error) bool { return apierrors.IsResourceExpired(err) || apierrors.IsGone(err) }
