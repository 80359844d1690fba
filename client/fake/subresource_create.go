// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"encoding/json"
	"errors"
	"reflect"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// bodyAs converts the body of a request, of any form, to a T. If the body has another kind, it returns a
// BadRequest error.
func bodyAs[T any](body client.Object) (*T, error) {
	want := reflect.TypeFor[T]().Name()
	if gvk, err := apiutil.GVKForObject(body, nil); err != nil || gvk.Kind != want {
		return nil, badRequestf("got invalid type %T, expected %s", body, want)
	}
	data, err := json.Marshal(body)
	if err != nil {
		return nil, err
	}
	as := new(T)
	return as, json.Unmarshal(data, as)
}

// nameMatches reports whether the name in a body matches the request. It may be empty, because a live client
// sets it.
func nameMatches(w *write, name string) bool { return name == "" || name == w.key.Name }

// evict deletes a pod. It ignores PodDisruptionBudgets.
func evict(e *engine, w *write, body client.Object) error {
	eviction, err := bodyAs[policyv1.Eviction](body)
	if err != nil {
		return err
	}
	if !nameMatches(w, eviction.Name) {
		return badRequestf("name in URL does not match name in Eviction object")
	}
	opts := eviction.DeleteOptions
	if opts == nil {
		opts = &metav1.DeleteOptions{}
	}
	if len(opts.DryRun) > 0 {
		w.dryRun = true
	}
	return e.delete(w, opts)
}

// All tokens are equal and do not expire, because nothing validates them.
const fakeToken = "fake-token"

var tokenExpiration = time.Date(6041, time.January, 1, 0, 0, 0, 0, time.UTC)

// issueToken handles a TokenRequest.
func issueToken(e *engine, w *write, body client.Object) error {
	request, err := bodyAs[authenticationv1.TokenRequest](body)
	if err != nil {
		return err
	}
	if _, err := e.get(w.k, w.key); err != nil {
		return err
	}
	request.Status.Token = fakeToken
	request.Status.ExpirationTimestamp = metav1.NewTime(tokenExpiration)
	return fillSubresource(request, body)
}

// bind assigns a pod to a node.
func bind(e *engine, w *write, body client.Object) error {
	binding, err := bodyAs[corev1.Binding](body)
	if err != nil {
		return err
	}
	if !nameMatches(w, binding.Name) {
		return badRequestf("name in URL does not match name in Binding object")
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	old, err := e.storage.get(w.k, w.key)
	if err != nil {
		return err
	}
	if old == nil {
		return w.k.notFound(w.key.Name)
	}
	if node, _, _ := podFacts(old.obj); node != "" {
		return apierrors.NewConflict(schema.GroupResource{Resource: "pods/binding"}, w.key.Name, errors.New("pod "+w.key.Name+" is already assigned to node \""+node+"\""))
	}
	next := old.obj.DeepCopyObject().(client.Object)
	switch pod := next.(type) {
	case *corev1.Pod:
		pod.Spec.NodeName = binding.Target.Name
		pod.Status.Conditions = append(pod.Status.Conditions, corev1.PodCondition{
			Type: corev1.PodScheduled, Status: corev1.ConditionTrue, LastTransitionTime: now(),
		})
	case *unstructured.Unstructured:
		if err := unstructured.SetNestedField(pod.Object, binding.Target.Name, specField, "nodeName"); err != nil {
			return err
		}
	}
	_, err = e.commit(w, old, next)
	return err
}
