// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package conditions

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"regexp"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/keep/internal/names"
	"github.com/wherry-dev/wherry/controller/keep/internal/outcome"
	"github.com/wherry-dev/wherry/controller/keep/internal/rejection"
	"github.com/wherry-dev/wherry/controller/keep/internal/running"
)

// If the server rejects the status of an object that is no longer ready, Status writes a fallback: the
// stored status with Ready changed to False. This file decides when that can help, and what it says.

// fallbackState defines the fallback's conditions. Its message omits the reconciler's error, which
// could go stale since the fallback is written only once, and which may be what was rejected.
var fallbackState = outcome.State{
	Condition: names.Reconciling,
	Reason:    names.ReasonRetrying,
	Message:   "the API server rejected the status: see the operator's log for the cause",
}

// ErrFallbackNotNeeded means that the stored object has changed, is gone, or is not ready anyway.
var ErrFallbackNotNeeded = errors.New("the stored object needs no fallback status")

// SetFallback changes the conditions of a ready object to fallbackState, in memory.
func SetFallback(obj client.Object) error {
	fields, err := FieldsOf(obj)
	if err != nil {
		return err
	}
	ready := meta.FindStatusCondition(*fields.Conditions, names.Ready)
	if ready == nil || ready.Status != metav1.ConditionTrue {
		return ErrFallbackNotNeeded
	}

	// Preserve the observed generations of both the status and Ready. Otherwise the next reconcile
	// would consider a new spec handled, even though the status for it was never stored.
	onlyConditions := Fields{Conditions: fields.Conditions}

	// Pass no old conditions, so that every condition counts as changed and a duplicate Ready=True is
	// dropped.
	var noOldConditions []metav1.Condition
	onlyConditions.Report(fallbackState, ready.ObservedGeneration, noOldConditions)
	onlyConditions.dropDuplicates(noOldConditions)
	return nil
}

// MayBeCausedByStatus reports whether writeErr is a failure that a different status might avoid.
func MayBeCausedByStatus(ctx context.Context, writeErr error) bool {
	blame := BlameOf(ctx, writeErr)
	return blame == PossiblyTheStatus || blame == CertainlyTheStatus
}

// A Blame says whether a failed status write was caused by the content of the status. Status uses
// it to decide whether a fallback write that only sets Ready=False is worth trying. If the content
// is at fault, retrying the same status will keep failing, but different values can succeed.
type Blame int

const (
	// NotTheStatus means that the write succeeded, or that any other write would have failed too.
	NotTheStatus Blame = iota

	// PossiblyTheStatus means that the error is inconclusive. For example, a webhook that is
	// restarting fails just like one that crashes on this status.
	PossiblyTheStatus

	// CertainlyTheStatus means that the API server itself has found the status invalid or too
	// large.
	CertainlyTheStatus
)

// BlameOf classifies err, the result of a status write. There is no complete list of the errors
// that a bad status can cause, so an unrecognized error counts as PossiblyTheStatus.
func BlameOf(ctx context.Context, err error) Blame {
	if err == nil || controller.Conflict.Matches(err) || running.IsStopping(ctx) {
		return NotTheStatus
	}

	// Check for a denial first, because a webhook can return any of the status codes tested below. A
	// denial is never conclusive, since a webhook may deny everything while its backend is down.
	switch {
	case rejection.IsDenial(err):
		return PossiblyTheStatus
	case isOutage(err):
		return NotTheStatus
	case rejection.Is(err):
		return CertainlyTheStatus
	default:
		return PossiblyTheStatus
	}
}

// isOutage reports whether err shows that no write could have succeeded at that moment, for example
// because the server was unreachable or overloaded. Merely retrying would not reveal this, since
// one short outage can hit both a write and its retry.
func isOutage(err error) bool {
	if _, unanswered := errors.AsType[*url.Error](err); unanswered || errors.Is(err, context.DeadlineExceeded) {
		return true
	}
	if controller.Throttled.Matches(err) || apierrors.IsServerTimeout(err) {
		return true
	}

	var response apierrors.APIStatus
	if !errors.As(err, &response) {
		return false
	}
	switch status := response.Status(); status.Code {
	case http.StatusUnauthorized, http.StatusTooManyRequests,
		http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return true
	case http.StatusInternalServerError:
		// The API server uses this code for etcd's errors, including the one for an oversized object.
		return etcdOutage.MatchString(status.Message)
	default:
		return false
	}
}

// etcdOutage matches the messages of an etcd that is busy, unreachable or without a leader.
var etcdOutage = regexp.MustCompile(
	`etcdserver: (request timed out|leader changed|no leader|too many requests|server stopped)` +
		`|rpc error: code = (Unavailable|DeadlineExceeded)`,
)
