// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fault

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/util/retry"

	"github.com/wherry-dev/wherry/internal/denial"
	"github.com/wherry-dev/wherry/test/internal/deadline"
)

const (
	// unseenDeletion is how long an object without finalizers may need to go.
	unseenDeletion = 100 * time.Millisecond
	// slowDeletion is a finalizer by which dependents need some time to go, as pods do.
	slowDeletion = "fault.test/slow-deletion"
)

// createAgain deletes an object and creates it again. Without a finalizer on it,
// controllers hear of both at the same moment. What belonged to the old object goes
// only when they have reacted.
func (r *run) createAgain(ctx context.Context, c creation) error {
	dependents, err := r.objects.dependents(ctx, c.object.GetUID(), r.resources())
	if err != nil {
		return err
	}
	if err := dependents.keep(ctx, true); err != nil {
		return err
	}
	r.traffic.holdEvents(c.resource)
	defer r.traffic.releaseEvents(c.resource, false)
	name, objects := c.object.GetName(), r.objects.client.Resource(r.objects.resources[c.resource]).Namespace(c.object.GetNamespace())
	if err := objects.Delete(ctx, name, metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationBackground)}); err != nil {
		return errors.Join(errNotApplicable, err) // it is gone, or a webhook protects it
	}
	key := keyOf(c.resource, c.object.GetNamespace(), name)
	limit := deadline.Limit(r.limit)
	for start, hurried := time.Now(), time.Now(); ; {
		old, err := objects.Get(ctx, name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			break
		}
		if err != nil {
			return err
		}
		if time.Since(start) > unseenDeletion { // the controllers have to remove their finalizer
			r.traffic.releaseEvents(c.resource, false)
			if err := dependents.keep(ctx, false); err != nil {
				return err
			}
			dependents = nil
		}
		a, err := r.observe(ctx)
		if err != nil {
			return err
		}
		if len(a.planned) > 0 && time.Since(hurried) > r.timing.quiet/4 {
			hurried = time.Now()
			r.process.manager.Load().enqueueEarly(a.planned, hurried.Add(r.timing.quiet))
		}
		stuck := stuckObject{key, old.GetFinalizers()}
		if time.Since(start) > r.timing.horizon && len(slices.Concat(slices.Collect(maps.Values(r.steps.created))...)) > 1 {
			r.report.addHints([]string{fmt.Sprintf("in the plan %q, %s; that is right only if another object uses it", r.plan, stuck)})
			return errNotApplicable
		}
		if time.Since(start) > limit {
			return problemf("%s for more than %s", stuck, limit)
		}
	}
	object := c.object.DeepCopy()
	for _, field := range []string{"creationTimestamp", "generation", "managedFields", "resourceVersion", "uid"} {
		unstructured.RemoveNestedField(object.Object, "metadata", field)
	}
	if _, err := objects.Create(ctx, object, metav1.CreateOptions{}); err != nil {
		return errors.Join(errNotApplicable, err) // it has what the server gave the old one, such as the selector of a Job
	}
	r.steps.times[key]++
	r.traffic.releaseEvents(c.resource, false)
	if _, err := r.pause(ctx); err != nil {
		return err
	}
	return dependents.keep(ctx, false)
}

// dependents are objects that another one owns.
type dependents []dependent

type dependent struct {
	client dynamic.ResourceInterface
	name   string
}

// dependents returns the objects in some resources that the given one owns.
func (o *objects) dependents(ctx context.Context, owner types.UID, resources []string) (dependents, error) {
	var found dependents
	for _, name := range resources {
		resource := o.client.Resource(o.resources[name])
		list, err := resource.List(ctx, metav1.ListOptions{})
		if err != nil {
			return nil, err
		}
		for i := range list.Items {
			object := &list.Items[i]
			if slices.ContainsFunc(object.GetOwnerReferences(), func(r metav1.OwnerReference) bool { return r.UID == owner }) {
				found = append(found, dependent{resource.Namespace(object.GetNamespace()), object.GetName()})
			}
		}
	}
	return found, nil
}

// keep adds the finalizer slowDeletion to all of them, or removes it.
func (d dependents) keep(ctx context.Context, keep bool) (err error) {
	for _, object := range d {
		err = errors.Join(err, object.keep(ctx, keep))
	}
	return err
}

// keep does so for one. An object that is gone is no error.
func (d dependent) keep(ctx context.Context, keep bool) error {
	err := retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		object, err := d.client.Get(ctx, d.name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		finalizers := slices.DeleteFunc(object.GetFinalizers(), func(f string) bool { return f == slowDeletion })
		if keep {
			finalizers = append(finalizers, slowDeletion)
		}
		if len(finalizers) == len(object.GetFinalizers()) {
			return nil
		}
		if len(finalizers) == 0 {
			unstructured.RemoveNestedField(object.Object, "metadata", "finalizers")
		} else {
			object.SetFinalizers(finalizers)
		}
		_, err = d.client.Update(ctx, object, metav1.UpdateOptions{})
		return err
	})
	if keep && apierrors.IsNotFound(err) {
		return nil // even if it is a webhook's denial, because the plan can run without the finalizer
	}
	return denial.IgnoreGone(err)
}
