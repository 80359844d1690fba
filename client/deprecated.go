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

// WriteGate is asked before every write of a client, and learns its outcome before the caller does. A write passes
// the gates of Options.Gates in their order. If CacheOptions.EnableReadYourWritesConsistency is true, a cache that
// is a WriteGate and no WriteObserver is the last gate. A gate must be safe for concurrent use.
//
// Deprecated: Use a WriteObserver to learn of writes, and package interceptor to refuse them.
type WriteGate interface {
	// Begin is called before the write is sent. An error refuses the write: the caller gets it wrapped, and
	// nothing is sent. The request is sent with the returned context, which must be ctx or derived from it.
	// settle, if not nil, is called exactly once, even if a later gate refuses. It must not block for long.
	Begin(ctx context.Context, write Write) (_ context.Context, settle func(Outcome), _ error)
}

// passGates asks each gate in turn. It returns the context of the write and the functions that wait for its
// outcome, that of the last gate first. If a gate refuses, it tells the earlier ones itself.
func passGates(ctx context.Context, gates []WriteGate, write Write) (context.Context, []func(Outcome), error) {
	var settles []func(Outcome)
	for _, gate := range gates {
		gated, settle, err := gate.Begin(ctx, write)
		if err != nil {
			for _, earlier := range settles {
				earlier(Outcome{Err: err})
			}
			return ctx, nil, err
		}
		if gated != nil {
			ctx = gated
		}
		if settle != nil {
			settles = slices.Insert(settles, 0, settle)
		}
	}
	return ctx, settles, nil
}

// KindReader is a Reader that has a reader for each kind. If CacheOptions.Reader implements it, the client asks
// once for each kind and form, and reads from the result.
//
// Deprecated: Implement only Reader.
type KindReader interface {
	Reader
	// OfKind returns the reader for objects of a kind, and lists of them, in one form. It does not block. The
	// result is valid for as long as the KindReader is.
	OfKind(kind schema.GroupVersionKind, form apiutil.Form) Reader
}

// withKindReaders returns cache or, if it is a KindReader, a Reader that passes each read to the reader of its kind.
func withKindReaders(cache Reader, scheme *runtime.Scheme) Reader {
	_, current := cache.(WriteObserver) // such as the informer cache, which is faster without the detour
	if source, ok := cache.(KindReader); ok && !current {
		return &kindReaders{source: source, scheme: scheme, known: map[kindAndForm]Reader{}}
	}
	return cache
}

type kindAndForm struct {
	kind schema.GroupVersionKind
	form apiutil.Form
}

type kindReaders struct {
	source KindReader
	scheme *runtime.Scheme

	mu    sync.Mutex
	known map[kindAndForm]Reader
}

func (r *kindReaders) of(kind schema.GroupVersionKind, form apiutil.Form) Reader {
	r.mu.Lock()
	defer r.mu.Unlock()
	key := kindAndForm{kind, form}
	if r.known[key] == nil {
		r.known[key] = r.source.OfKind(kind, form)
	}
	return r.known[key]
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
