// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/operatortest/internal/operatorlog"
	"github.com/wherry-dev/wherry/test/operatortest/internal/written"
)

// A reconciler is a whole reconcile of a scriptedOperator, or one step of it.
type reconciler func(*scriptedOperator, *site) error

// deploy is the correct reconciler. It copies the spec into a ConfigMap, and reports Ready.
func deploy(o *scriptedOperator, s *site) error {
	child := configMap(s.Name, fmt.Sprint(s.Spec))
	child.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(s, siteKind)}
	o.write(child)
	return reports("Ready", metav1.ConditionTrue, "deployed")(o, s)
}

// when returns a reconciler that takes steps for the sites that match, and deploys the others.
func when(matches siteFilter, steps ...reconciler) reconciler {
	return func(o *scriptedOperator, s *site) error {
		if matches(s) {
			return inOrder(steps...)(o, s)
		}
		return deploy(o, s)
	}
}

// inOrder returns a reconciler that takes steps until one fails.
func inOrder(steps ...reconciler) reconciler {
	return func(o *scriptedOperator, s *site) error {
		for _, step := range steps {
			if err := step(o, s); err != nil {
				return err
			}
		}
		return nil
	}
}

// atFirst takes step only while the site is younger than age, and reconciles it again after that.
// The age is up to a second too high, because a creationTimestamp has whole seconds.
func atFirst(age time.Duration, step reconciler) reconciler {
	return func(o *scriptedOperator, s *site) error {
		remaining := age - time.Since(s.CreationTimestamp.Time)
		if remaining <= 0 {
			return deploy(o, s)
		}
		o.requeueAfter(remaining)
		return step(o, s)
	}
}

// reports replaces the site's conditions with one for its current generation.
func reports(conditionType string, status metav1.ConditionStatus, message string) reconciler {
	return func(o *scriptedOperator, s *site) error {
		conditions := []metav1.Condition{{Type: conditionType, Status: status, Message: message, ObservedGeneration: s.Generation}}
		if !slices.Equal(s.Status.Conditions, conditions) {
			s.Status.Conditions = conditions
			o.must(o.cluster.Status().Update(o.t.Context(), s, client.FieldOwner(fieldManager)))
		}
		return nil
	}
}

var reportsUnready = reports("Ready", metav1.ConditionFalse, "no pod")

func doesNothing(*scriptedOperator, *site) error { return nil }

func fails(message string) reconciler {
	return func(*scriptedOperator, *site) error { return errors.New(message) }
}

func panics(o *scriptedOperator, _ *site) error {
	o.latestPanic = &operatorlog.Panic{Value: "panic: nil pointer", Place: "site.go:7", Message: "a reconciler has panicked"}
	return errors.New("panic: nil pointer [recovered]")
}

// takes keeps the worker busy for a time after the reconcile's steps.
func takes(duration time.Duration) reconciler {
	return func(o *scriptedOperator, _ *site) error {
		o.endsAt = time.Now().Add(duration)
		return nil
	}
}

var hangs = takes(24 * time.Hour)

func requeuesAfter(delay time.Duration) reconciler {
	return func(o *scriptedOperator, _ *site) error {
		o.requeueAfter(delay)
		return nil
	}
}

func deletesSite(o *scriptedOperator, s *site) error { return o.cluster.Delete(o.t.Context(), s) }

// withFinalizer adds a finalizer before it calls reconcile. For a deleted site, it calls cleanUp
// instead, and removes the finalizer if that succeeds.
func withFinalizer(reconcile, cleanUp reconciler) reconciler {
	return func(o *scriptedOperator, s *site) error {
		if !isDeleted(s) {
			s.Finalizers = []string{"example.com/site"}
			o.must(o.cluster.Update(o.t.Context(), s))
			return reconcile(o, s)
		}

		if err := cleanUp(o, s); err != nil {
			return err
		}
		s.Finalizers = nil
		return o.cluster.Update(o.t.Context(), s)
	}
}

// A webhook judges a write of a site. verb is "create", "update" or "delete".
type webhook func(o *scriptedOperator, verb string, s *site) error

func denies(matches siteFilter, verbs ...string) webhook {
	return func(_ *scriptedOperator, verb string, s *site) error {
		if matches(s) && slices.Contains(verbs, verb) {
			return apierrors.NewForbidden(schema.GroupResource{Resource: "sites"}, s.Name, errors.New("denied"))
		}
		return nil
	}
}

func configMap(name, value string) *corev1.ConfigMap {
	return &corev1.ConfigMap{ObjectMeta: named(name), Data: map[string]string{"value": value}}
}

// write creates or updates obj, and records the request as the audit log would.
func (o *scriptedOperator) write(obj client.Object) {
	code := http.StatusOK
	err := o.cluster.Update(o.t.Context(), obj, client.FieldOwner(fieldManager))
	if apierrors.IsNotFound(err) {
		code = http.StatusCreated
		err = o.cluster.Create(o.t.Context(), obj, client.FieldOwner(fieldManager))
	}
	o.must(err)

	kind, err := o.cluster.GroupVersionKindFor(obj)
	o.must(err)
	obj.GetObjectKind().SetGroupVersionKind(kind)
	response, err := json.Marshal(obj)
	o.must(err)
	o.writes.Add(written.Request{Manager: fieldManager, At: time.Now(), Code: code, Response: response})
}
