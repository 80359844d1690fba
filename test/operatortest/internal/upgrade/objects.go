// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package upgrade

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/operatortest/internal/harm"
	"github.com/wherry-dev/wherry/test/operatortest/internal/metrics"
	"github.com/wherry-dev/wherry/test/operatortest/internal/subject"
)

// checkObjects waits for the new release, and adds the harm that it does to the test's objects.
func (c *check) checkObjects(ctx context.Context) error {
	if _, err := c.main.SettleOnSample(ctx, subject.Snapshot{}, subject.AfterRestart, c.main.Sample.Status()); err != nil {
		return err
	}

	// Do this first, because a rule that rejects a status can also reject the next steps' writes.
	for _, o := range c.objects {
		if err := c.checkStatus(ctx, o); err != nil {
			return err
		}
	}

	readable, err := c.keepReadable(ctx)
	if err != nil {
		return err
	}
	working, err := c.keepWorking(ctx, readable)
	if err != nil {
		return err
	}

	// An object may look ready only because nothing has touched it, so ask again after a reconcile.
	reconciled, err := c.keepReconciled(ctx, working)
	if err != nil {
		return err
	}
	if _, err := c.keepWorking(ctx, reconciled); err != nil {
		return err
	}

	for _, o := range c.objects {
		if err := c.checkStored(ctx, o); err != nil {
			return err
		}
	}
	return nil
}

// keepReadable returns the objects that the new release can decode, and adds a harm for each of the
// others.
func (c *check) keepReadable(ctx context.Context) (readable []oldObject, err error) {
	now, err := c.main.Observe(ctx)
	if err != nil {
		return nil, err
	}

	for _, o := range c.objects {
		key := metrics.Object{Group: o.Object.Group, Kind: o.Object.Kind, Key: path.Join(o.Object.Namespace, o.Object.Name)}
		if !slices.Contains(now.Activity.Unreadable, key) {
			readable = append(readable, o)
			continue
		}
		c.hasUnreadable = true
		c.harms.Add(o.Sample.Obj, harm.Unreadable, "cannot be decoded by the new release, which therefore never reconciles it: "+
			cmp.Or(o.Failures().DecodeError, "the operator's log has the cause")+
			". Let the Go type accept the stored value, or make the change in a new API version")
	}
	return readable, nil
}

// keepWorking returns the objects that work as well as before the upgrade, and adds a harm for each
// of the others.
func (c *check) keepWorking(ctx context.Context, objects []oldObject) (working []oldObject, err error) {
	for _, o := range objects {
		problem, err := o.awaitReady(ctx)
		if err != nil {
			return nil, err
		}
		if problem == "" {
			working = append(working, o)
			continue
		}
		c.harms.Add(o.Sample.Obj, harm.NotReady, "no longer works after the upgrade: "+problem+
			". Accepting this leaves such objects broken for every user")
	}
	return working, nil
}

// awaitReady waits until the object works as well as it did before the upgrade. If it does not,
// awaitReady describes the problem.
func (o oldObject) awaitReady(ctx context.Context) (problem string, err error) {
	sample := o.Sample.Status()
	now, err := o.WaitUntil(ctx, o.Object.String()+" is not ready", func(now subject.Snapshot) bool {
		return !o.wasReady() || now.IsGone() || now.IsReady(sample) || now.Status().IsFinal(sample)
	})
	hasOperatorFailed := subject.IgnoreTolerable(err) != nil
	isUnread := err != nil && now.IsGone()
	switch {
	case hasOperatorFailed || isUnread:
		return "", err
	case now.IsGone() || now.Obj.GetDeletionTimestamp() != nil:
		return "it is deleted, or " + o.Object.Version + " is no longer served", nil
	case o.wasReady() && !now.IsReady(sample):
		shown := now.Status()
		if ready := apimeta.FindStatusCondition(shown.Conditions, "Ready"); ready != nil {
			shown.Conditions = []metav1.Condition{*ready} // the others usually repeat its message
		}
		return "it is not ready: " + shown.String(), nil
	case o.Sample.LastingError != "":
		return "", nil
	}

	// An operator without package keep may leave the old status in place when it fails.
	failure, err := o.LastingError(ctx, now)
	if failure != "" {
		return "each reconcile fails: " + failure, nil
	}
	return "", err
}

// checkStored checks that the new CRD and webhooks let users update o, and preserve its fields.
func (c *check) checkStored(ctx context.Context, o oldObject) error {
	stored, err := o.GetChild(ctx, o.Object)
	if stored == nil {
		return err // awaitReady has reported an object that is gone
	}

	// The response shows the object as the webhooks and the conversion would leave it.
	touch := client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"annotations":{"wherry.dev/test":""}}}`))
	err = o.Write(ctx, func() error { return o.Client.Patch(ctx, stored, touch, client.DryRunAll) })
	if errors.Is(err, subject.ErrRejected) {
		c.harms.Add(o.Sample.Obj, harm.UpdateRejected, fmt.Sprintf("can no longer be edited: %v", err))
	} else if err != nil {
		return err
	}
	c.harms.AddChangedValues(o.Sample.Obj, stored)
	return nil
}

// checkStatus checks that the new CRD preserves and accepts the old status of o.
func (c *check) checkStatus(ctx context.Context, o oldObject) error {
	for _, version := range o.Running.Versions(o.Object.GroupKind()) {
		if version.Name == o.Object.Version && version.Schema != nil {
			schema := version.Schema.OpenAPIV3Schema
			return errors.Join(c.harms.AddStatus(o.Sample.Obj, schema), c.checkStatusRules(ctx, o, schema))
		}
	}
	return nil
}
