// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package servertest

import (
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"strconv"
	"time"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/json"
)

func (r *Request) resource() schema.GroupResource {
	return schema.GroupResource{Group: r.Group, Resource: r.Resource}
}

func (r *Request) dryRun() bool { return r.Query.Get("dryRun") != "" }

// decode returns the object that a request writes. For a patch, it is based on the stored object.
func (r *Request) decode(stored object) (*unstructured.Unstructured, error) {
	data := r.Body
	if r.Verb == http.MethodPatch {
		before, err := json.Marshal(r.converted(stored))
		if err != nil {
			return nil, err
		}
		if data, err = patched(before, r.Body, r.Header.Get("Content-Type")); err != nil {
			return nil, apierrors.NewBadRequest(err.Error())
		}
	}
	u := &unstructured.Unstructured{}
	if err := json.Unmarshal(data, &u.Object); err != nil {
		return nil, apierrors.NewBadRequest("servertest supports only JSON: " + err.Error())
	}
	if u.GroupVersionKind() != r.kind {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("%s was sent to %s", u.GroupVersionKind(), r.Path))
	}
	if u.GetNamespace() == "" {
		u.SetNamespace(r.Namespace)
	}
	if u.GetNamespace() != r.Namespace || r.Name != "" && u.GetName() != r.Name {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("%s/%s was sent to %s", u.GetNamespace(), u.GetName(), r.Path))
	}
	return u, nil
}

func patched(before, patch []byte, contentType string) ([]byte, error) {
	switch contentType {
	case "application/merge-patch+json", "application/strategic-merge-patch+json", "application/apply-patch+yaml":
		return jsonpatch.MergePatch(before, patch)
	case "application/json-patch+json":
		operations, err := jsonpatch.DecodePatch(patch)
		if err != nil {
			return nil, err
		}
		return operations.Apply(before)
	}
	return nil, fmt.Errorf("servertest does not support patches of type %q", contentType)
}

func (s *Server) create(r *Request) (*http.Response, error) {
	u, err := r.decode(nil)
	if err != nil {
		return nil, err
	}
	if u.GetName() == "" {
		u.SetName(u.GetGenerateName() + strconv.Itoa(s.uids))
	}
	if s.objects[r.Resource][keyOf(r.Namespace, u.GetName())] != nil {
		return nil, apierrors.NewAlreadyExists(r.resource(), u.GetName())
	}
	u.SetUID("")
	u.SetCreationTimestamp(metav1.Time{})
	if !r.dryRun() {
		s.store(r.Resource, u)
	}
	return Reply(http.StatusCreated, r.render(u.Object)), nil
}

// update handles PUT and PATCH of an object or its status.
func (s *Server) update(r *Request) (*http.Response, error) {
	key := keyOf(r.Namespace, r.Name)
	stored := s.objects[r.Resource][key]
	if stored == nil {
		return nil, notFound(r)
	}
	u, err := r.decode(stored)
	if err != nil {
		return nil, err
	}
	was := stored.meta()
	if v := u.GetResourceVersion(); v != "" && v != was.GetResourceVersion() {
		return nil, apierrors.NewConflict(r.resource(), r.Name, errors.New("the object has been modified"))
	}
	if uid := u.GetUID(); uid != "" && uid != was.GetUID() {
		return nil, apierrors.NewConflict(r.resource(), r.Name, fmt.Errorf("the UID is %s, not %s", was.GetUID(), uid))
	}
	if r.SubResource == "status" {
		status := u.Object["status"]
		u = stored.copy()
		u.Object["status"] = status
	} else if status, found := stored["status"]; found {
		u.Object["status"] = status
	} else {
		delete(u.Object, "status")
	}
	u.SetUID(was.GetUID())
	u.SetResourceVersion(was.GetResourceVersion())
	u.SetDeletionTimestamp(was.GetDeletionTimestamp())
	u.SetCreationTimestamp(was.GetCreationTimestamp())
	switch {
	case r.dryRun() || reflect.DeepEqual(u.Object, map[string]any(stored)): // no change, no event
	case u.GetDeletionTimestamp() != nil && !hasFinalizers(u):
		s.drop(r.Resource, key) // the response has the old version, as on a real server
	default:
		s.store(r.Resource, u)
	}
	return Reply(http.StatusOK, r.render(u.Object)), nil
}

// hasFinalizers reports whether an object has finalizers. Namespaces have them in their spec.
func hasFinalizers(u *unstructured.Unstructured) bool {
	spec, _, _ := unstructured.NestedSlice(u.Object, "spec", "finalizers")
	return len(u.GetFinalizers())+len(spec) > 0
}

func (s *Server) delete(r *Request) (*http.Response, error) {
	if r.Name == "" {
		return s.deleteMatching(r)
	}
	stored := s.objects[r.Resource][keyOf(r.Namespace, r.Name)]
	if stored == nil {
		return nil, notFound(r)
	}
	var options metav1.DeleteOptions
	if len(r.Body) > 0 {
		if err := json.Unmarshal(r.Body, &options); err != nil {
			return nil, apierrors.NewBadRequest("servertest supports only JSON: " + err.Error())
		}
	}
	was := stored.meta()
	if p := options.Preconditions; p != nil &&
		(p.UID != nil && *p.UID != was.GetUID() || p.ResourceVersion != nil && *p.ResourceVersion != was.GetResourceVersion()) {
		return nil, apierrors.NewConflict(r.resource(), r.Name, errors.New("the preconditions are not met"))
	}
	if !r.dryRun() && len(options.DryRun) == 0 {
		if left := s.deleteOne(r.Resource, stored); left != nil {
			return Reply(http.StatusOK, r.render(left)), nil
		}
	}
	return Reply(http.StatusOK, metav1.Status{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Status"}, Status: metav1.StatusSuccess,
		Details: &metav1.StatusDetails{Name: r.Name, Group: r.Group, Kind: r.Resource, UID: was.GetUID()},
	}), nil
}

// deleteOne deletes an object. If it has finalizers, it sets the deletionTimestamp instead and returns the
// object.
func (s *Server) deleteOne(resource string, stored object) object {
	u := stored.copy()
	switch {
	case !hasFinalizers(u):
		s.drop(resource, keyOf(u.GetNamespace(), u.GetName()))
		return nil
	case u.GetDeletionTimestamp() != nil:
		return stored
	}
	now := metav1.NewTime(time.Now())
	u.SetDeletionTimestamp(&now)
	return s.store(resource, u)
}

func (s *Server) deleteMatching(r *Request) (*http.Response, error) {
	items := s.matching(r)
	var options metav1.DeleteOptions
	_ = json.Unmarshal(r.Body, &options) // a body that is empty or not JSON has no options
	if !r.dryRun() && len(options.DryRun) == 0 {
		for _, o := range items {
			s.deleteOne(r.Resource, s.objects[r.Resource][keyOf(o.meta().GetNamespace(), o.meta().GetName())])
		}
	}
	return Reply(http.StatusOK, object{"apiVersion": "v1", "kind": "List", "metadata": object{}, "items": items}), nil
}
