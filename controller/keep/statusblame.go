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

// A blame says whether the values in a status have made its write fail. If they have, each retry
// fails too, but a write with other values can succeed.
type blame int

const (
	// notTheStatus means that the write has succeeded, or that any other would have failed too.
	notTheStatus blame = iota

	// possiblyTheStatus means that the error does not tell. For example, a webhook that is
	// restarting fails just like one that crashes on this status.
	possiblyTheStatus

	// certainlyTheStatus means that the API server itself has found the status invalid or too
	// large.
	certainlyTheStatus
)

// blameOf classifies the result of a status write. The errors that a status can cause cannot be
// listed, so an unknown one counts as possiblyTheStatus.
func blameOf(ctx context.Context, err error) blame {
	if err == nil || controller.Conflict.Matches(err) || isStopping(ctx) {
		return notTheStatus
	}

	// A denial comes first, because a webhook can choose any of the status codes that are tested
	// below. It is never certain: a webhook may deny everything while its own backend is down.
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

// isOutage reports whether err shows that no write would have been stored at that moment. One short
// outage can fail both the write and its repetition.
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
		// The API server passes etcd's errors on with this code, also the one for a large object.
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
