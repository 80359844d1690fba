// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client/apiutil"
)

// WriteGate is consulted before every write of a client, and learns the outcome of the write before
// the caller does. A gate must be safe for concurrent use.
//
// A write passes the gates in Options.Gates in order. The cache is the last gate if
// CacheOptions.EnableReadYourWritesConsistency is true, and the cache implements WriteGate but not
// WriteObserver.
//
// Deprecated: Use a WriteObserver to learn of writes, and package interceptor to refuse them.
type WriteGate interface {
	// Begin is called before the write is sent. If it returns an error, nothing is sent, and the
	// caller gets an error that wraps it. Otherwise the request is sent with the returned context,
	// which must be ctx or derived from it.
	//
	// If settle is not nil, it is called exactly once with the outcome, even if a later gate
	// rejects the write. It must not block for long.
	Begin(ctx context.Context, write Write) (_ context.Context, settle func(Outcome), _ error)
}

// passGates calls Begin on each gate in turn. It returns the context for the write, and the gates'
// settle functions in reverse order. If a gate rejects the write, passGates itself passes the error
// to the settle functions of the earlier gates.
func passGates(ctx context.Context, gates []WriteGate, write Write) (context.Context, []func(Outcome), error) {
	var settles []func(Outcome)
	for _, gate := range gates {
		gateCtx, settle, err := gate.Begin(ctx, write)
		if err != nil {
			for _, settleEarlier := range settles {
				settleEarlier(Outcome{Err: err})
			}
			return ctx, nil, err
		}

		if gateCtx != nil {
			ctx = gateCtx
		}
		if settle != nil {
			settles = slices.Insert(settles, 0, settle)
		}
	}
	return ctx, settles, nil
}

// KindReader is a Reader that provides a separate reader for each kind. If CacheOptions.Reader
// implements it, and is not a WriteObserver, the client calls OfKind once for each kind and form,
// and reads from the result.
//
// Deprecated: Implement only Reader.
type KindReader interface {
	Reader

	// OfKind returns the reader for objects and lists of the given kind and form. It does not
	// block. The result is valid for as long as the KindReader is.
	OfKind(kind schema.GroupVersionKind, form apiutil.Form) Reader
}

// withKindReaders returns a Reader that passes each read to the reader for its kind, if cache is a
// KindReader. It returns any other cache unchanged.
func withKindReaders(cache Reader, scheme *runtime.Scheme) Reader {
	// A WriteObserver, such as the informer cache, is not wrapped: it is faster to read directly.
	_, isObserver := cache.(WriteObserver)
	if source, ok := cache.(KindReader); ok && !isObserver {
		return &kindReaders{source: source, scheme: scheme, readers: map[kindAndForm]Reader{}}
	}
	return cache
}

type kindAndForm struct {
	kind schema.GroupVersionKind
	form apiutil.Form
}

// kindReaders is a Reader that delegates to the results of source.OfKind, which it remembers.
type kindReaders struct {
	source KindReader
	scheme *runtime.Scheme

	mu      sync.Mutex
	readers map[kindAndForm]Reader
}

func (r *kindReaders) of(kind schema.GroupVersionKind, form apiutil.Form) Reader {
	r.mu.Lock()
	defer r.mu.Unlock()

	key := kindAndForm{kind, form}
	if r.readers[key] == nil {
		r.readers[key] = r.source.OfKind(kind, form)
	}
	return r.readers[key]
}

func (r *kindReaders) Get(ctx context.Context, key ObjectKey, obj Object, opts ...GetOption) error {
	kind, err := apiutil.GVKForObject(obj, r.scheme)
	if err != nil {
		return err
	}
	return r.of(kind, apiutil.FormOf(obj)).Get(ctx, key, obj, opts...)
}

func (r *kindReaders) List(ctx context.Context, list ObjectList, opts ...ListOption) error {
	kind, err := apiutil.GVKForObject(list, r.scheme)
	if err != nil {
		return err
	}
	return r.of(apiutil.ItemKind(kind), apiutil.FormOf(list)).List(ctx, list, opts...)
}
