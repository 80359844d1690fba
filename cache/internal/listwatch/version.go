// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"context"
	"iter"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
)

// probeName is the object name that probe selects. It does no harm if such an object exists.
const probeName = "wherry-version-probe"

// AskForVersion asks the owner of the source to call LatestVersion soon (see Questions). It does
// not block, and several pending calls count as one.
func (s *Source) AskForVersion() {
	select {
	case s.versionWanted <- struct{}{}:
	default:
	}
}

// Questions drives the background loop of the source's owner until ctx is done. It yields true
// after a call of AskForVersion, and the owner should then call LatestVersion. It yields false once
// per interval, for the owner's periodic work.
func (s *Source) Questions(ctx context.Context, interval time.Duration) iter.Seq[bool] {
	return func(yield func(asked bool) bool) {
		tick := time.NewTicker(interval)
		defer tick.Stop()
		for more := true; more; {
			select {
			case <-ctx.Done():
				return
			case <-s.versionWanted:
				more = yield(true)
			case <-tick.C:
				more = yield(false)
			}
		}
	}
}

// LatestVersion requests the server's latest resourceVersion. seenVersion is the newest one that
// the process knows, and serves to detect a restore from a backup.
func (s *Source) LatestVersion(ctx context.Context, seenVersion string) (string, error) {
	checkRestore := s.expectVersion(seenVersion)

	// Prefer the cheap probe, but only after the first list. Until then, the request must also show
	// whether the server still refuses to list the whole scope.
	if s.lists.Load() > 0 {
		list, err := s.probe(ctx)
		if err == nil && ownwrites.IsNumber(list.ResourceVersion) {
			checkRestore(list.ResourceVersion)
			return list.ResourceVersion, nil
		}
		if err != nil && !apierrors.IsBadRequest(err) {
			return "", err
		}
	}

	// List one object of the whole scope. This also works with aggregated API servers that do not
	// support field selectors, or that return no version for an empty list.
	list, err := s.list(ctx, s.namespace, metav1.ListOptions{Limit: 1})
	if s.refusesList(err) {
		s.health.failedQuietly(err) // wake the waiting reads; the reflector reports the error
	}
	if err != nil {
		return "", err
	}

	// Clear any suspicion of a restore without comparing versions. An aggregated server may give a
	// list the version of its newest item, which would look like a step back.
	checkRestore("")
	return list.ResourceVersion, nil
}

// probe sends a cheap list request, for one name in one namespace. With only the scope's selectors
// and a limit, the server would read objects from etcd until one of them matched.
func (s *Source) probe(ctx context.Context) (*internalversion.List, error) {
	opts, namespace := metav1.ListOptions{Limit: 1}, s.namespace

	// If the scope already selects a name, keep it, because RBAC may allow no other.
	if _, named := s.scope.Field.RequiresExactMatch(metav1.ObjectNameField); !named {
		opts.FieldSelector = metav1.ObjectNameField + "=" + probeName
	}
	if s.namespaced && namespace == "" {
		namespace = metav1.NamespaceDefault
	}
	return s.list(ctx, namespace, opts)
}
