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
	"github.com/wherry-dev/wherry/controller/keep/internal/live"
	"github.com/wherry-dev/wherry/controller/keep/internal/running"
	"github.com/wherry-dev/wherry/internal/denial"
)

// Finalizer implements keep.Finalizer, which makes sure that cleanUp runs before obj disappears. A
// reconciler calls it at the start of every reconcile:
//
//	done, err := keep.Finalizer(ctx, c, db, "example.com/cleanup", dropDatabase)
//	if done {
//		return err
//	}
//	// It is now safe to create what dropDatabase deletes.
//
// Over the life of an object, the calls go through four stages:
//
//  1. The object is new, so Finalizer adds the finalizer.
//  2. The object has the finalizer, and there is nothing to do.
//  3. The object is terminating, so Finalizer calls cleanUp, and removes the finalizer if that succeeds.
//  4. Other finalizers keep the object around for a while, and again there is nothing to do.
//
// done tells the reconciler to stop. It is false only if obj has the finalizer and is not terminating,
// because in any other case, nothing would clean up what the reconciler goes on to create.
func Finalizer(ctx context.Context, c client.Client, obj client.Object, name string, cleanUp func() error) (done bool, err error) {
	if apiutil.IsNil(obj) || name == "" || cleanUp == nil {
		return true, errors.New(`keep.Finalizer needs an object, a name such as "example.com/cleanup", and a function that cleans up`)
	}

	// If a deletion hangs, keep.Status uses this record to name a finalizer that the reconciler skips.
	running.For(ctx, obj).Finalizers.Add(name)

	state := reconciledState{
		isTerminating: obj.GetDeletionTimestamp() != nil,
		hasFinalizer:  controllerutil.ContainsFinalizer(obj, name),
	}
	switch state.nextAction() {
	case actionAdd: // stage 1
		return addFinalizer(ctx, c, obj, name)
	case actionKeep: // stage 2
		return false, nil
	case actionCleanUp: // stage 3
		return true, cleanUpAndRemoveFinalizer(ctx, c, obj, name, cleanUp)
	default: // stage 4
		return true, nil
	}
}

// addFinalizer patches obj to add the named finalizer. Its results are those of Finalizer.
func addFinalizer(ctx context.Context, c client.Client, obj client.Object, name string) (done bool, err error) {
	err = live.ChangeFinalizer(ctx, c, obj, name, controllerutil.AddFinalizer)
	if denial.IsGone(err) {
		return true, nil // obj has been deleted since it was read, so there is nothing to reconcile
	}
	if err != nil {
		return true, fmt.Errorf("add finalizer %s: %w", name, err)
	}
	return false, nil
}

// cleanUpAndRemoveFinalizer calls cleanUp, and then patches obj to remove the named finalizer. If
// either fails, the finalizer stays, so that the next reconcile repeats both.
func cleanUpAndRemoveFinalizer(ctx context.Context, c client.Client, obj client.Object, name string, cleanUp func() error) error {
	if err := runCleanUp(obj, cleanUp); err != nil {
		return err
	}

	err := live.ChangeFinalizer(ctx, c, obj, name, controllerutil.RemoveFinalizer)
	if err != nil && !denial.IsGone(err) {
		return fmt.Errorf("remove finalizer %s: %w", name, err)
	}
	return nil
}

// cleanUps is the set of objects whose cleanup function is running, keyed by running.ObjectID. It is
// global because a cleanup function takes no context that could carry this information.
var cleanUps sync.Map

// runCleanUp calls cleanUp, and makes IsRunning true for obj during the call.
func runCleanUp(obj client.Object, cleanUp func() error) error {
	// A cleanup may itself call Finalizer for obj. Only the outermost call removes the entry.
	id := running.IDOf(obj)
	if _, isNested := cleanUps.LoadOrStore(id, true); !isNested {
		defer cleanUps.Delete(id)
	}
	return cleanUp()
}

// IsRunning reports whether the cleanup of one of obj's finalizers is running. keep.Children normally
// creates no children for a terminating owner, but makes an exception then, as for a final backup Job.
func IsRunning(obj client.Object) bool {
	_, isRunning := cleanUps.Load(running.IDOf(obj))
	return isRunning
}
