// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"regexp"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/keep/internal/rejection"
)

// A blame says whether a failed status write was caused by the content of the status. Status uses
// it to decide whether a fallback write that only sets Ready=False is worth trying. If the content
// is at fault, retrying the same status will keep failing, but different values can succeed.
type blame int

const (
	// notTheStatus means that the write succeeded, or that any other write would have failed too.
	notTheStatus blame = iota

	// possiblyTheStatus means that the error is inconclusive. For example, a webhook that is
	// restarting fails just like one that crashes on this status.
	possiblyTheStatus

	// certainlyTheStatus means that the API server itself has found the status invalid or too
	// large.
	certainlyTheStatus
)

// blameOf classifies err, the result of a status write. There is no complete list of the errors
// that a bad status can cause, so an unrecognized error counts as possiblyTheStatus.
func blameOf(ctx context.Context, err error) blame {
	if err == nil || controller.Conflict.Matches(err) || isStopping(ctx) {
		return notTheStatus
	}

	// Check for a denial first, because a webhook can return any of the status codes tested below. A
	// denial is never conclusive, since a webhook may deny everything while its backend is down.
	switch {
	case rejection.IsDenial(err):
		return possiblyTheStatus
	case isOutage(err):
		return notTheStatus
	case rejection.Is(err):
		return certainlyTheStatus
	default:
		return possiblyTheStatus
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
