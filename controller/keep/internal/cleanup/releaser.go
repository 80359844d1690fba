// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cleanup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/cache"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/cluster/recorder"
	"github.com/wherry-dev/wherry/controller"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/keep/internal/live"
	"github.com/wherry-dev/wherry/controller/keep/internal/names"
	"github.com/wherry-dev/wherry/controller/predicate"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/internal/restmapping"
	"github.com/wherry-dev/wherry/manager"
)

// These are the intervals at which the releaser checks whether an object is still in use.
const (
	abandonedPoll = 10 * time.Second // for a terminating object
	sharedPoll    = time.Minute      // for any other object that has a shared finalizer
)

// ReleaseAbandoned implements keep.ReleaseAbandoned.
func ReleaseAbandoned(mgr manager.Manager, user, used client.Object) error {
	if apiutil.IsNil(mgr) || apiutil.IsNil(user) || apiutil.IsNil(used) {
		return errors.New("keep.ReleaseAbandoned needs a manager, an object of the kind that you reconcile, and one of the kind it uses")
	}

	r := &releaser{client: mgr.GetClient(), apiReader: mgr.GetAPIReader(), reported: cache.NewLRUExpireCache(1000)}
	var err error
	r.userKind, err = r.client.GroupVersionKindFor(user)
	if err != nil {
		return fmt.Errorf("keep.ReleaseAbandoned: %w", err)
	}
	r.usedKind, err = r.client.GroupVersionKindFor(used)
	if err != nil {
		return fmt.Errorf("keep.ReleaseAbandoned: %w", err)
	}

	name := strings.ToLower(r.usedKind.GroupKind().String() + "-used-by-" + r.userKind.GroupKind().String())
	r.events = mgr.GetEventRecorder(names.ReleaserName) // name can be too long for an event
	events := source.Kind[client.Object](strippedCache{mgr.GetCache()}, live.Metadata(r.usedKind), &handler.EnqueueRequestForObject{},
		predicate.NewPredicateFuncs(r.needsCheck))

	// The manager's check of names detects a second call, so keep it on whatever the default is.
	err = builder.ControllerManagedBy(mgr).Named(name).WithOptions(controller.Options{SkipNameValidation: new(false)}).
		WatchesRawSource(events).Complete(r)
	if errors.Is(err, extension.ErrNameInUse) {
		return nil
	}
	return err
}

// A releaser is the reconciler behind ReleaseAbandoned. It reconciles objects of usedKind (such as
// Secrets), and removes the finalizers that were added for objects of userKind (such as Databases).
type releaser struct {
	client             client.Client
	apiReader          client.Reader
	userKind, usedKind schema.GroupVersionKind

	events   recorder.EventRecorder
	reported *cache.LRUExpireCache // the pairs of a used object and a user that reportUnknown has named
}

// needsCheck reports whether used has a finalizer that objects of r.userKind share, or is
// terminating and has the finalizer of one such object.
func (r *releaser) needsCheck(used client.Object) bool {
	return slices.ContainsFunc(used.GetFinalizers(), func(finalizer string) bool {
		_, isShared := names.GroupOf(finalizer, r.userKind)
		_, isUsedBy := names.UserOf(finalizer, r.userKind.GroupKind())
		blocksDeletion := isUsedBy && used.GetDeletionTimestamp() != nil
		return isShared || blocksDeletion
	})
}

// Reconcile removes the finalizers that no Database needs from a Secret, and checks the Secret again
// later if any remain.
func (r *releaser) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	used := live.Metadata(r.usedKind)
	// Bypass the cache, because a cached read would start a watch that keeps annotations.
	err := r.apiReader.Get(ctx, req.NamespacedName, used)
	if err != nil {
		return reconcile.Result{}, client.IgnoreNotFound(restmapping.WithoutFalseNotFound(ctx, r.client, used, err))
	}

	isTerminating := used.DeletionTimestamp != nil
	for _, finalizer := range slices.Clone(used.Finalizers) {
		group, isShared := names.GroupOf(finalizer, r.userKind)
		if !isShared {
			continue
		}

		if err := r.releaseShared(ctx, used, group, isTerminating); err != nil {
			return reconcile.Result{}, err
		}
	}

	switch {
	case !r.needsCheck(used):
		return reconcile.Result{}, nil
	case !isTerminating:
		return reconcile.Result{RequeueAfter: sharedPoll}, nil
	}
	return r.releaseUsedBy(ctx, used)
}

// releaseShared removes the shared finalizer of group from used, unless a user may still rely on it.
func (r *releaser) releaseShared(ctx context.Context, used *metav1.PartialObjectMetadata, group names.UserGroup, isTerminating bool) error {
	shared := sharedFinalizer{client: r.client, group: group, used: used, usedKind: r.usedKind}
	if !isTerminating {
		return shared.removeIfUnused(ctx)
	}

	// A user can vanish without this process noticing, so don't let memory alone block a deletion.
	shared.onUnknownUser = func(user client.ObjectKey) { r.reportUnknown(ctx, used, user) }
	return shared.removeIfNoUserIsListed(ctx)
}

// reportUnknown names a user that blocks the deletion of used, which the shared finalizer cannot do.
// It also logs that, because a terminating namespace accepts no events.
func (r *releaser) reportUnknown(ctx context.Context, used *metav1.PartialObjectMetadata, user client.ObjectKey) {
	key := [2]string{string(used.UID), user.String()}
	if _, isReported := r.reported.Get(key); isReported {
		return
	}
	r.reported.Add(key, true, 30*time.Minute) // by default, the server keeps an event for an hour

	message := fmt.Sprintf("%s %s may use this %s, and has not been reconciled since the operator started; "+
		"if it is paused, resume or delete it", r.userKind.Kind, strings.TrimPrefix(user.String(), "/"), r.usedKind.Kind)
	log.FromContext(ctx).Info("The deletion waits: " + message)
	used.SetGroupVersionKind(r.usedKind)
	r.events.Eventf(used, nil, corev1.EventTypeWarning, names.ReasonMayBeInUse, "Delete", "%s", message)
}

// releaseUsedBy finds the first finalizer on a terminating Secret that names a Database. It removes
// the finalizer if that Database is gone or now uses another Secret, and otherwise checks again
// later.
func (r *releaser) releaseUsedBy(ctx context.Context, used *metav1.PartialObjectMetadata) (reconcile.Result, error) {
	for _, finalizer := range used.GetFinalizers() {
		key, isOurs := names.UserOf(finalizer, r.userKind.GroupKind())
		if !isOurs {
			continue
		}

		user := live.Metadata(r.userKind)
		err := restmapping.WithoutFalseNotFound(ctx, r.client, user, r.apiReader.Get(ctx, key, user))
		if client.IgnoreNotFound(err) != nil {
			return reconcile.Result{}, fmt.Errorf("look for %s %s: %w", r.userKind.Kind, key, err)
		}

		id := dependencyID{user: user.UID, usedByFinalizer: finalizer, usedKind: r.usedKind.GroupKind()}
		state := abandonedState{userExists: err == nil, usage: inUse.references.current(id, user.Generation, used)}
		if state.nextAction() == actionKeep {
			// The Database may still need the Secret, so don't check the other finalizers yet.
			return reconcile.Result{RequeueAfter: abandonedPoll}, nil
		}

		log.FromContext(ctx).Info("Removing a finalizer, because the object that needed it is gone or now uses another object",
			"finalizer", finalizer)
		used.SetGroupVersionKind(r.usedKind)
		// This write triggers another reconcile, which handles the next finalizer.
		return reconcile.Result{}, client.RemoveFinalizer(ctx, r.client, r.apiReader, used, finalizer)
	}
	return reconcile.Result{RequeueAfter: abandonedPoll}, nil
}
