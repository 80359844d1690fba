// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package finalizer

import (
	"context"
	"fmt"
	"sync"

	utilerrors "k8s.io/apimachinery/pkg/util/errors"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/controllerutil"
)

// Registerer registers finalizers.
type Registerer interface {
	// Register adds a finalizer. The key is the name in metadata.finalizers.
	// Each key can be registered once.
	Register(key string, f Finalizer) error
}

// Finalizer cleans up before an object is deleted.
type Finalizer interface {
	// Finalize cleans up. It must be idempotent, because it is called again
	// after an error. If it modifies the object, it says so in the Result.
	Finalize(context.Context, client.Object) (Result, error)
}

// Finalizers runs all registered finalizers. Several goroutines can use it at
// the same time for different objects.
type Finalizers interface {
	Registerer

	// Finalize adds the keys of all finalizers to an object that is not being
	// deleted. If the object is being deleted, Finalize runs every finalizer
	// whose key the object has, in the order of registration, and removes the
	// keys of those that succeeded. It changes the object only in memory; the
	// Result says what the caller must write. The errors are joined.
	Finalizer
}

// Result says which changes the caller must write to the API server.
type Result struct {
	// Updated is true if something other than the status changed.
	Updated bool

	// StatusUpdated is true if the status changed.
	StatusUpdated bool
}

// NewFinalizers returns a Finalizers without any finalizer.
func NewFinalizers() Finalizers { return &finalizers{} }

type entry struct {
	key string
	Finalizer
}

type finalizers struct {
	mu      sync.RWMutex
	entries []entry
}

func (f *finalizers) Register(key string, finalizer Finalizer) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, e := range f.entries {
		if e.key == key {
			return fmt.Errorf("finalizer for key %q already registered", key)
		}
	}
	f.entries = append(f.entries, entry{key, finalizer})
	return nil
}

func (f *finalizers) Finalize(ctx context.Context, obj client.Object) (Result, error) {
	f.mu.RLock()
	entries := f.entries[:len(f.entries):len(f.entries)]
	f.mu.RUnlock()

	var all Result
	var errs []error
	deleting := !obj.GetDeletionTimestamp().IsZero()
	for _, e := range entries {
		if !deleting {
			all.Updated = controllerutil.AddFinalizer(obj, e.key) || all.Updated
			continue
		}
		if !controllerutil.ContainsFinalizer(obj, e.key) {
			continue
		}
		if e.Finalizer == nil {
			errs = append(errs, fmt.Errorf("finalizer %q is nil: pass one to Register", e.key))
			continue
		}
		r, err := e.Finalize(ctx, obj)
		all.Updated = all.Updated || r.Updated
		all.StatusUpdated = all.StatusUpdated || r.StatusUpdated
		if err != nil {
			errs = append(errs, fmt.Errorf("finalizer %q failed: %w", e.key, err))
			continue
		}
		controllerutil.RemoveFinalizer(obj, e.key)
		all.Updated = true // also if the finalizer has removed its key itself
	}
	if len(errs) == 0 {
		return all, nil
	}
	return all, failures{utilerrors.NewAggregate(errs)}
}

// failures is an Aggregate that also works with errors.As.
type failures struct{ utilerrors.Aggregate }

func (f failures) Unwrap() []error { return f.Errors() }
