// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package external

import (
	"cmp"
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/cluster/recorder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

// This file leaves the creation and the deletion to keep.External. update.go has the other steps.

// busyPoll is how often a resource is looked up while one of the author's functions waits for it.
const busyPoll = 10 * time.Second

// A kindReconciler is a Reconciler that has been set up with one manager.
type kindReconciler[O client.Object, R Resource] struct {
	Reconciler[O, R]
	client client.Client
	events recorder.EventRecorder
}

// A run is one reconcile of one object.
type run[O client.Object, R Resource] struct {
	*kindReconciler[O, R]
	obj      O
	provider *caller[R]
}

// Reconcile implements reconcile.ObjectReconciler.
func (k *kindReconciler[O, R]) Reconcile(ctx context.Context, obj O) (reconcile.Result, error) {
	return keep.Status(ctx, k.client, obj, k.sync)
}

// sync creates, updates or deletes the resource. The provider sends no events, so it also schedules
// the next reconcile, with jitter so that the objects are not all polled at once.
func (k *kindReconciler[O, R]) sync(ctx context.Context, obj O) (reconcile.Result, error) {
	r := run[O, R]{kindReconciler: k, obj: obj, provider: k.callerFor(ctx, obj)}
	defer r.provider.stop()

	found, err := r.ensure(ctx)
	if found != nil {
		err = r.update(ctx, *found)
	}

	poll := k.Options.Poll
	if found != nil && isWaiting(err) {
		poll = min(poll, busyPoll)
	}
	return reconcile.Result{RequeueAfter: wait.Jitter(poll, 0.2)}, err
}

// callerFor returns the caller for one reconcile of obj, at whose end it must be stopped.
func (k *kindReconciler[O, R]) callerFor(ctx context.Context, obj O) *caller[R] {
	ctx, stop := context.WithCancel(ctx)
	c := &caller[R]{
		options: k.Options,
		key:     k.Options.KeyPrefix + "/" + obj.GetNamespace() + "/" + obj.GetName(),
		purpose: k.Finalizer,
		connect: func(s *Session) (Client[R], error) { return k.Connect(ctx, obj, s) },
		stop:    stop,
	}

	if k.Key != nil {
		c.key = k.Key(k.Options.KeyPrefix, obj)
	}
	if k.Scope != nil {
		c.scope = k.Scope(obj)
	}
	if k.Secret != nil {
		key := k.Secret(obj)
		c.secret = &corev1.Secret{}
		c.secret.Namespace, c.secret.Name = key.Namespace, key.Name
	}
	return c
}

// ensure finds or creates the resource. It returns none after an error, and during a deletion.
func (r run[O, R]) ensure(ctx context.Context) (*R, error) {
	switch {
	case r.Options.KeyPrefix == "":
		return nil, keep.Stalled("NotConfigured", "the operator was started without --cluster-name")
	case r.provider.key == "": // it would match every resource that has no key
		return nil, keep.Stalled("NotConfigured", "the operator's Key function has returned an empty key for this object")
	}

	resource := r.describe()
	if done, err := r.finalize(ctx, resource); done {
		return nil, err
	}

	var desired R
	var version string
	resource.Prepare = func(ctx context.Context) (err error) {
		desired, version, err = r.newResource(ctx)
		return err
	}
	return resource.Ensure(ctx, r.client, r.obj, func() error {
		return r.sendVersion(version, func() error { return r.provider.create(ctx, desired) })
	})
}

// describe describes the object's resource to package keep.
func (r run[O, R]) describe() keep.External[R] {
	return keep.External[R]{
		Condition:   cmp.Or(r.Condition, "Created"),
		FindAll:     r.provider.find,
		IDOf:        idOf[R],
		Place:       r.provider.place,
		Cluster:     &r.Options.ClusterID,
		ClusterOf:   func(found *R) string { return (*found).identity().Cluster },
		Claim:       r.claim,
		Events:      r.events,
		CreateWait:  r.Options.CreateWait,
		DidNothing:  didNothing,
		NeedsPerson: isStalled,
		Known:       r.Known != nil && r.Known(r.obj),
		Recreate:    r.Recreate,
		Retain:      !r.ShouldDelete(r.obj),
	}
}

// finalize adds the finalizers and reads the Secret, or cleans up if the object is being deleted.
func (r run[O, R]) finalize(ctx context.Context, resource keep.External[R]) (done bool, err error) {
	remove := func(found *R) error { return r.provider.delete(ctx, *found) }
	if r.Secret != nil {
		return resource.FinalizerUsing(ctx, r.client, r.obj, r.Finalizer, r.provider.secret, remove)
	}
	return keep.Finalizer(ctx, r.client, r.obj, r.Finalizer, func() error { return resource.Delete(ctx, r.client, r.obj, remove) })
}

// newResource returns the resource to create, and the version of its write-only fields.
func (r run[O, R]) newResource(ctx context.Context) (desired R, version string, err error) {
	desired = blank[R]()
	desired.identity().Key = r.provider.key
	desired.identity().Cluster, err = r.Options.ClusterID.Get(ctx, r.client)
	if err != nil {
		return desired, "", err
	}

	desired, err = r.mutated(ctx, desired)
	if err != nil {
		return desired, "", err
	}
	return r.withWriteOnly(ctx, desired)
}

// claim sets the resource's tag, and changes nothing else.
func (r run[O, R]) claim(ctx context.Context, found *R, cluster string) error {
	desired, err := clone(*found)
	if err != nil {
		return err
	}

	// Another cluster may have set its own password, so the next update must send ours again.
	if desired.identity().Cluster != "" && r.SentVersion != nil {
		*r.SentVersion(r.obj) = ""
	}
	desired.identity().Cluster = cluster
	return r.provider.update(ctx, *found, desired)
}
