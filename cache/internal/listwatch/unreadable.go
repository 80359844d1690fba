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

// transformRetry is the time between two attempts to transform an object again.
const transformRetry = 10 * time.Second

// Unreadables returns the objects of the store that cannot be read, sorted by key.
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

// retryTransform tries one of the objects whose transform has failed, because the cause may have been outside the object. If
// it works, the reflector is made to list again.
func (s *Source) retryTransform(ctx context.Context) {
	failed := slices.DeleteFunc(s.Unreadables(), func(u *store.Unreadable) bool { return !u.TransformFailed })
	if len(failed) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, transformRetry)
	defer cancel()
	u := failed[rand.IntN(len(failed))]
	list, err := s.list(ctx, u.Namespace, metav1.ListOptions{FieldSelector: fields.OneTermEqualSelector(metav1.ObjectNameField, u.Name).String()})
	if err != nil || len(list.Items) != 1 || store.VersionOf(list.Items[0]) != u.ResourceVersion {
		return // the watch reports a failure of the server, and brings a change
	}
	if _, still := list.Items[0].(*store.Unreadable); !still {
		select {
		case s.listAgain <- struct{}{}:
		case <-ctx.Done():
		}
	}
}
