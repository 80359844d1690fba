// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package file

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/conversion"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/etcd3/metrics"
)

// GetList implements storage.Interface. The items may share memory with other lists and watches: callers may change their
// fields, but not what these point to.
func (st *Storage) GetList(ctx context.Context, key string, opts storage.ListOptions, list runtime.Object) (err error) {
	start := time.Now()
	defer func() { metrics.RecordEtcdRequest("list", st.opts.GroupResource, err, start) }()
	prefix, err := st.key(key, opts.Recursive)
	if err != nil {
		return err
	}
	rev, from, err := storage.ValidateListOptions(prefix, st.versioner, opts)
	if err != nil {
		return err
	}
	l := listing{st: st, ctx: ctx, opts: opts, prefix: prefix, from: from}
	if l.view, err = st.store.viewAt(rev, prefix); err != nil {
		return l.viewError(err, rev)
	}
	if rev == 0 {
		if err := st.checkReached(opts.ResourceVersion, l.view.rev); err != nil {
			return err
		}
	}
	items, err := meta.GetItemsPtr(list)
	if err != nil {
		return err
	}
	if l.items, err = conversion.EnforcePtr(items); err != nil {
		return fmt.Errorf("items of the list: %w", err)
	}
	if err := l.fill(); err != nil {
		return err
	}
	metrics.RecordStorageListMetrics(st.opts.GroupResource, "", l.seen, l.seen, l.items.Len())
	return l.finish(list)
}

// listing is the state of one call of GetList.
type listing struct {
	st     *Storage
	ctx    context.Context
	opts   storage.ListOptions
	prefix string // the whole key if the list is not recursive
	from   string // where the page starts

	view     view
	items    reflect.Value
	seen     int    // objects read
	last     string // key of the last one
	more     bool   // there are keys after it
	failures listFailures
}

// viewError returns the error for a client that asks for a revision the store cannot show.
func (l *listing) viewError(err error, rev int64) error {
	switch {
	case errors.Is(err, ErrFutureRevision):
		return storage.NewTooLargeResourceVersionError(uint64(rev), uint64(l.view.rev), retrySeconds)
	case errors.Is(err, ErrCompacted) && l.opts.Predicate.Continue != "":
		return expiredContinue(l.from, l.prefix)
	case errors.Is(err, ErrCompacted):
		return apierrors.NewResourceExpired("The resourceVersion for the provided list is too old.")
	}
	return err
}

// expiredContinue returns the error for a continue token whose revision was compacted. The error has a new token, which
// continues with the newest revision.
func expiredContinue(from, prefix string) error {
	err := apierrors.NewResourceExpired("The provided continue parameter is too old to display a consistent list result. " +
		"You can start a new list without the continue parameter, or use the continue token in this response to retrieve " +
		"the rest: objects that changed meanwhile may then be missing or listed twice.")
	token, tokenErr := storage.EncodeContinue(from, prefix, -1)
	if tokenErr != nil {
		return apierrors.NewResourceExpired("The provided continue parameter is too old: start a new list without it.")
	}
	err.ErrStatus.ListMeta.Continue = token
	return err
}

// fill adds the matching objects to the list.
func (l *listing) fill() error {
	if !l.opts.Recursive {
		if v := l.view.get(l.prefix); v != nil {
			l.add(v)
		}
		return l.failures.err(l.st.opts.GroupResource)
	}
	limit := int(l.opts.Predicate.Limit)
	if l.opts.Predicate.Empty() {
		n, _ := l.view.size(l.prefix, l.from)
		if limit > 0 {
			n = min(n, limit)
		}
		l.items.Grow(n)
	}
	l.view.ascend(l.prefix, l.from, func(v *version) bool {
		if limit > 0 && l.items.Len() >= limit {
			l.more = true
			return false
		}
		l.last = v.key
		return l.add(v)
	})
	return l.failures.err(l.st.opts.GroupResource)
}

// add appends v to the list if it matches. It reports whether to continue.
func (l *listing) add(v *version) bool {
	const checkEvery = 256
	if l.seen++; l.seen%checkEvery == 0 && l.ctx.Err() != nil {
		l.failures.abort = storage.NewTimeoutError(v.key, "request did not complete within requested timeout")
		return false
	}
	o, err := l.st.sharedObject(l.ctx, &v.decoded, v, v.mod)
	if err != nil {
		return !l.failures.add(v.key, err)
	}
	l.st.store.listed.add(o)
	if matches, err := l.opts.Predicate.Matches(o.value); err == nil && matches {
		l.items.Set(reflect.Append(l.items, reflect.ValueOf(o.value).Elem()))
	}
	return true
}

// finish sets the metadata of the list.
func (l *listing) finish(list runtime.Object) error {
	left := 0
	if l.more {
		left, _ = l.view.size(l.prefix, l.from)
	}
	token, remaining, err := storage.PrepareContinueToken(l.last, l.prefix, l.view.rev, int64(left), l.more, l.opts)
	if err != nil {
		return err
	}
	if l.items.IsNil() {
		l.items.Set(reflect.MakeSlice(l.items.Type(), 0, 0))
	}
	if err := l.st.versioner.UpdateList(list, uint64(l.view.rev), token, remaining); err != nil {
		return err
	}
	l.opts.Predicate.SetShardInfoOnList(list)
	return nil
}
