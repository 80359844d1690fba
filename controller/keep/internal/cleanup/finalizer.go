// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cleanup

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/controller/controllerutil"
	"github.com/wherry-dev/wherry/controller/keep/internal/finalizers"
	"github.com/wherry-dev/wherry/controller/keep/internal/live"
	"github.com/wherry-dev/wherry/controller/keep/internal/running"
	"github.com/wherry-dev/wherry/internal/denial"
)

// Finalizer implements keep.Finalizer.
func Finalizer(ctx context.Context, c client.Client, obj client.Object, name string, cleanUp func() error) (done bool, err error) {
	if apiutil.IsNil(obj) || name == "" || cleanUp == nil {
		return true, errors.New(`keep.Finalizer needs an object, a name such as "example.com/cleanup", and a function that cleans up`)
	}

	running.For(ctx, obj).Finalizers.Add(name)
	own := finalizers.Own{
		Deleting:     obj.GetDeletionTimestamp() != nil,
		HasFinalizer: controllerutil.ContainsFinalizer(obj, name),
	}
	switch own.OnReconcile() {
	case finalizers.Add:
		err := live.ChangeFinalizer(ctx, c, obj, name, controllerutil.AddFinalizer)
		if denial.IsGone(err) {
			return true, nil // the object is gone, and needs nothing
		}
		if err != nil {
			return true, fmt.Errorf("add finalizer %s: %w", name, err)
		}
	case finalizers.CleanUp:
		if err := runCleanUp(obj, cleanUp); err != nil {
			return true, err
		}
		if err := live.ChangeFinalizer(ctx, c, obj, name, controllerutil.RemoveFinalizer); denial.IgnoreGone(err) != nil {
			return true, fmt.Errorf("remove finalizer %s: %w", name, err)
		}
	}
	return own.Deleting, nil
}

// cleanUps holds the ID of each object whose clean-up is running. It is global because a
// clean-up function takes no context that could carry this information.
var cleanUps sync.Map

// runCleanUp calls cleanUp with obj registered in cleanUps, which allows keep.Children to create
// children for obj even though it is being deleted.
func runCleanUp(obj client.Object, cleanUp func() error) error {
	id := running.IDOf(obj)
	if _, isNested := cleanUps.LoadOrStore(id, true); !isNested {
		defer cleanUps.Delete(id)
	}
	return cleanUp()
}

// IsRunning reports whether the cleanup of one of obj's finalizers is running.
func IsRunning(obj client.Object) bool {
	_, running := cleanUps.Load(running.IDOf(obj))
	return running
}

// Work is the cleanup that needs the used object.
type Work struct {
	Run func() error

	// Only External knows what its cleanup would delete, and sets these two.
	MayLeak     func() bool   // reports whether skipping Run could leave something behind
	HowToGiveUp func() string // returns the end of a status message
}

// isOpaque reports whether Run is the program's own function, which may do anything.
func (w Work) isOpaque() bool { return w.MayLeak == nil }

// isNeeded reports whether a deletion must wait if Run cannot be called.
func (w Work) isNeeded() bool { return w.isOpaque() || w.MayLeak() }

// Using implements keep.FinalizerUsing and keep.External.FinalizerUsing.
func Using(
	ctx context.Context, c client.Client, obj client.Object, name string, used client.Object, work Work,
) (done bool, err error) {
	if apiutil.IsNil(obj) || apiutil.IsNil(used) || work.Run == nil {
		return true, errors.New("keep.FinalizerUsing needs an object, the object that it uses, and a function that cleans up")
	}

	h, err := newHold(c, obj, name, used)
	if err != nil {
		return true, fmt.Errorf("keep.FinalizerUsing: %w", err)
	}

	// Read the used object even if this finalizer's clean-up has finished, because the clean-up of
	// another finalizer may need it.
	isFinished := obj.GetDeletionTimestamp() != nil && !controllerutil.ContainsFinalizer(obj, name)
	if isFinished {
		err := h.readForLaterCalls(ctx, work)
		if err != nil {
			return true, err
		}
	}

	if obj.GetDeletionTimestamp() == nil && !controllerutil.ContainsFinalizer(obj, name) {
		// A user without its own finalizer holds nothing yet, so there is nothing to search for.
		h.claimNothingIfUnknown(true)

		// Nothing can have been created without the used object, so a finalizer would only block the
		// deletion. A user that has held one has merely lost its finalizer, as with kubectl replace.
		if claim, _ := h.claim(); work.isOpaque() && claim.Share.Name == "" {
			if _, err := h.inspect(ctx); err != nil {
				return true, err
			}
		}
	}

	// Finalizer adds obj's own finalizer before the used object receives one, and removes it only
	// after the used object is released. That way, obj is still around to do the releasing.
	done, err = Finalizer(ctx, c, obj, name, func() error {
		err := h.finish(ctx, work)
		if err != nil {
			h.track(ctx)
		}
		return err
	})
	if done {
		if err == nil {
			inUse.Claims.Forget(h.id)
			inUse.Cleanups.NoteLeft(h.id)
		}
		return true, err
	}

	err = h.take(ctx)
	return err != nil, err
}

// inUse remembers which object each FinalizerUsing call asked for. The finalizer alone cannot show
// this, because a copy of a Secret carries it too, and a shared one names no user. A label on the
// reconciled object won't do either, because operators copy labels into selectors and pod templates.
// It is global because the reconciles of all users share it with the controller of ReleaseAbandoned.
var inUse = finalizers.NewMemory()
