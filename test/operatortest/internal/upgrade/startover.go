// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/operatortest/internal/harm"
	"github.com/wherry-dev/wherry/test/operatortest/internal/subject"
	"github.com/wherry-dev/wherry/test/operatortest/internal/written"
)

// ever is before the operator has created anything, but after the zero time, which marks the objects
// that it has only edited.
var ever = time.Unix(0, 0)

// startOver is the last step of CheckUpgrade. It deletes the test's objects and all that the operator
// has created, and creates the objects again as they were before the upgrade. It reports whether they
// all work, in which case the cluster has exactly the children that the new release needs.
func (c *check) startOver(ctx context.Context) (isComplete bool, err error) {
	if c.hasUnreadable {
		return false, nil // it would neither lose its finalizers, nor work if it were new
	}
	children, err := c.findAllChildren(ctx, ever)
	if err != nil {
		return false, err
	}
	containers, err := c.findSupersededContainers(ctx)
	if err != nil {
		return false, err
	}
	children = append(children, containers...)

	// Delete the newest object first, because it may depend on an older one.
	gone := sets.New[types.UID]()
	for _, o := range slices.Backward(c.objects) {
		isGone, err := c.deleteOld(ctx, o)
		if err != nil {
			return false, err
		}
		if isGone {
			gone.Insert(o.Sample.Obj.GetUID())
		} else {
			c.otherCause = ". The cause may also be that " + o.Object.String() + " could not be deleted"
		}
	}

	// A child without an owner may belong to an object that is still there.
	isComplete = gone.Len() == len(c.objects)
	if !isComplete {
		children = slices.DeleteFunc(children, func(child *unstructured.Unstructured) bool {
			return !slices.ContainsFunc(child.GetOwnerReferences(), func(ref metav1.OwnerReference) bool { return gone.Has(ref.UID) })
		})
	}
	if children, err = c.withoutProtected(ctx, children); err != nil {
		return false, err
	}
	if err := c.main.DeleteChildren(ctx, children); err != nil {
		return false, err
	}

	// The operator may have created some of the children at its start.
	if err := c.main.Running.RestartOperator(ctx); err != nil {
		return false, err
	}

	for _, o := range c.objects {
		works, err := c.createAgain(ctx, o, gone)
		if err != nil {
			return false, err
		}
		isComplete = isComplete && works
	}
	return isComplete, nil
}

// withoutProtected returns the children that may be deleted, and warns of the others. For example, a
// webhook may protect the default settings that the operator creates at its start.
func (c *check) withoutProtected(ctx context.Context, children []*unstructured.Unstructured) ([]*unstructured.Unstructured, error) {
	dryRun := *c.main.Subject
	dryRun.Client = client.NewDryRunClient(dryRun.Client)

	var deletable []*unstructured.Unstructured
	for _, child := range children {
		switch err := dryRun.Delete(ctx, child); {
		case errors.Is(err, subject.ErrRejected):
			key := written.Key{GroupVersionKind: child.GroupVersionKind(), NamespacedName: client.ObjectKeyFromObject(child)}
			c.report.Warnf("was not checked for whether %s is abandoned, because CheckUpgrade cannot delete it: %v", key, err)
		case err != nil:
			return nil, err
		default:
			deletable = append(deletable, child)
		}
	}
	return deletable, nil
}

// findAllChildren returns what the operator has created since the given time, including retained
// children and the PVCs of StatefulSets. It omits what belongs to an owner other than the test's objects.
func (c *check) findAllChildren(ctx context.Context, since time.Time) ([]*unstructured.Unstructured, error) {
	owners := sets.New[types.UID]()
	for _, o := range c.objects {
		owners.Insert(o.Sample.Obj.GetUID())
	}

	children, err := c.findAllPVCs(ctx, since)
	if err != nil {
		return nil, err
	}
	for key, record := range c.main.Writes.State().Objects {
		if record.CreatedAt.Before(since) || isSharedContainer(key, record, c.main.StartedAt) {
			continue
		}
		stored, err := c.main.GetChild(ctx, key)
		if err != nil {
			return nil, err
		}
		if stored != nil {
			children = append(children, stored)
			owners.Insert(stored.GetUID())
		}
	}

	return slices.DeleteFunc(children, func(child *unstructured.Unstructured) bool {
		return slices.ContainsFunc(child.GetOwnerReferences(), func(ref metav1.OwnerReference) bool { return !owners.Has(ref.UID) })
	}), nil
}

// findAllPVCs returns the PVCs that Kubernetes has created for the operator's StatefulSets. It omits
// the StatefulSets that are older than since.
func (c *check) findAllPVCs(ctx context.Context, since time.Time) (all []*unstructured.Unstructured, err error) {
	for key, record := range c.main.Writes.State().Objects {
		if record.CreatedAt.Before(since) {
			continue
		}
		pvcs, err := c.main.FindPVCs(ctx, key, record.ClaimTemplates)
		if err != nil {
			return nil, err
		}
		all = append(all, pvcs...)
	}
	return all, nil
}

// deleteOld deletes o, and reports whether it is gone. If the deletion gets stuck, deleteOld adds
// that harm and removes the finalizers.
func (c *check) deleteOld(ctx context.Context, o oldObject) (isGone bool, err error) {
	err = o.Delete(ctx, o.Sample.Obj)
	if errors.Is(err, subject.ErrRejected) {
		c.harms.Add(o.Sample.Obj, harm.DeletionRejected, fmt.Sprintf("cannot be deleted: %v. Accepting this skips the search "+
			"for abandoned children, and the checks that its cleanup finishes and that it works if it is created again", err))
		return false, nil
	}
	if err != nil {
		return false, err
	}

	now, err := o.AwaitCleanup(ctx, subject.WholeTimeout)
	if err != nil || now.IsGone() {
		return err == nil, subject.IgnoreTolerable(err)
	}

	c.harms.Add(o.Sample.Obj, harm.DeletionStuck, fmt.Sprintf("cannot be deleted, nor can its namespace, because nothing removes "+
		"the finalizers %q (%s). Keep the cleanup for each finalizer that an earlier release has added%s",
		now.Obj.GetFinalizers(), now.Status(), c.otherCause))
	if err = o.RemoveFinalizers(ctx, now.Obj); err == nil {
		err = o.AwaitGone(ctx)
	}
	return err == nil, subject.IgnoreTolerable(err)
}

// createAgain creates o as it was before the upgrade, and reports whether it works. If o is not
// among the objects that are gone, it tries that only in a dry run.
func (c *check) createAgain(ctx context.Context, o oldObject, gone sets.Set[types.UID]) (works bool, err error) {
	const skips = "Accepting this skips the search for abandoned children"

	// The garbage collector would delete a new object whose owner is gone.
	isDeleted := func(ref metav1.OwnerReference) bool { return gone.Has(ref.UID) }
	o.Sample.Obj.SetOwnerReferences(slices.DeleteFunc(o.Sample.Obj.GetOwnerReferences(), isDeleted))

	before, err := o.Observe(ctx)
	if err != nil {
		return false, err
	}
	creator, isGone := *o.Subject, gone.Has(o.Sample.Obj.GetUID())
	if !isGone {
		creator.Client = client.NewDryRunClient(creator.Client)
	}
	err = creator.Create(ctx, o.Sample.Obj.Object["spec"], before.Writes)
	if !isGone && apierrors.IsAlreadyExists(err) {
		return false, nil // the server says so only of an object that it would accept
	}
	if errors.Is(err, subject.ErrRejected) {
		c.harms.Add(o.Sample.Obj, harm.CreationRejected, fmt.Sprintf("cannot be created again with its stored spec, "+
			"as in a restore from backup: %v%s. %s", err, c.otherCause, skips))
		return false, nil
	}
	if err != nil || !isGone {
		return false, err
	}

	if _, err := o.SettleOnSample(ctx, before, subject.UntilComplete, o.Sample.Status()); err != nil {
		return false, err
	}
	problem, err := o.awaitReady(ctx)
	if problem != "" {
		c.harms.Add(o.Sample.Obj, harm.NotReadyIfNew, fmt.Sprintf("does not work if it is created again: %s. %s", problem, skips))
	}
	if problem != "" || err != nil {
		return false, err
	}

	// An operator may report readiness before it has created its last child.
	_, err = o.SettleOnSample(ctx, before, subject.AfterRestart, o.Sample.Status())
	return true, err
}
