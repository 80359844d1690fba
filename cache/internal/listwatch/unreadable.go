// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package listwatch

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"

	"github.com/wherry-dev/wherry/cache/internal/store"
)

// transformRetry is the interval at which a failed transform is retried, and the timeout of each
// attempt.
const transformRetry = 10 * time.Second

// Unreadables returns the store's placeholders for objects that could not be decoded or
// transformed, sorted by key.
func (s *Source) Unreadables() (all []*store.Unreadable) {
	if !s.hadUnreadable.Load() {
		return nil
	}

	for _, stored := range s.store.List() {
		if u, ok := stored.(*store.Unreadable); ok {
			all = append(all, u)
		}
	}
	slices.SortFunc(all, func(a, b *store.Unreadable) int { return strings.Compare(store.KeyOf(a), store.KeyOf(b)) })
	return all
}

// retryTransforms calls retryTransform periodically until ctx is done.
func (s *Source) retryTransforms(ctx context.Context) {
	tick := time.NewTicker(transformRetry)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			s.retryTransform(ctx)
		}
	}
}

// retryTransform picks a random object whose transform has failed, and transforms it again, because
// the cause may have been temporary. If that succeeds, it makes the reflector relist, which retries
// all such objects.
func (s *Source) retryTransform(ctx context.Context) {
	failed := slices.DeleteFunc(s.Unreadables(), func(u *store.Unreadable) bool { return !u.TransformFailed })
	if len(failed) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, transformRetry)
	defer cancel()

	// Fetch the object again. s.list applies the transform.
	u := failed[rand.IntN(len(failed))]
	list, err := s.list(ctx, u.Namespace, metav1.ListOptions{
		FieldSelector: fields.OneTermEqualSelector(metav1.ObjectNameField, u.Name).String(),
	})
	if err != nil || len(list.Items) != 1 || store.VersionOf(list.Items[0]) != u.ResourceVersion {
		// Leave these cases to the watch, which reports a failing server and delivers changes to
		// the object.
		return
	}

	if _, stillFails := list.Items[0].(*store.Unreadable); !stillFails {
		select {
		case s.listAgain <- struct{}{}:
		case <-ctx.Done():
		}
	}
}
