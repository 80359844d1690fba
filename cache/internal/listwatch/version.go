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

// probeName is the name that a request for the server's version selects. It does no harm if an object has it.
const probeName = "wherry-version-probe"

// AskForVersion makes Questions yield true soon. It does not wait.
func (s *Source) AskForVersion() {
	select {
	case s.versionWanted <- struct{}{}:
	default:
	}
}

// Questions yields true after AskForVersion, and false at each interval, until ctx is done. The owner of the source ranges over it,
// and calls LatestVersion when it was asked or has a question of its own.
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

// LatestVersion asks the server for its latest version. seen is the newest one that the process knows.
func (s *Source) LatestVersion(ctx context.Context, seen string) (string, error) {
	checkRestore := s.expectVersion(seen)
	if s.lists.Load() > 0 { // before that, the question is whether the server still refuses the whole scope
		list, err := s.probe(ctx)
		if err == nil && ownwrites.IsNumber(list.ResourceVersion) {
			checkRestore(list.ResourceVersion)
			return list.ResourceVersion, nil
		}
		if err != nil && !apierrors.IsBadRequest(err) {
			return "", err
		}
	}
	// Some aggregated servers know no field selectors, or have no version for an empty list.
	list, err := s.list(ctx, s.namespace, metav1.ListOptions{Limit: 1})
	if s.refusesList(err) {
		s.health.failedQuietly(err) // for the reads that wait; the reflector has reported it
	}
	if err != nil {
		return "", err
	}
	checkRestore("") // such a server may give a list the version of its newest item
	return list.ResourceVersion, nil
}

// probe lists one name in one namespace. With selectors alone, a server would read objects from etcd until it has found one.
func (s *Source) probe(ctx context.Context) (*internalversion.List, error) {
	opts, namespace := metav1.ListOptions{Limit: 1}, s.namespace
	if _, named := s.scope.Field.RequiresExactMatch(metav1.ObjectNameField); !named { // a role may allow only that name
		opts.FieldSelector = metav1.ObjectNameField + "=" + probeName
	}
	if s.namespaced && namespace == "" {
		namespace = metav1.NamespaceDefault
	}
	return s.list(ctx, namespace, opts)
}
