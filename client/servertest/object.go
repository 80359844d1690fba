// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package servertest

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/json"

	"github.com/wherry-dev/wherry/internal/convert"
)

// object is the JSON content of an object. Stored objects do not change.
type object map[string]any

func (o object) meta() *unstructured.Unstructured { return &unstructured.Unstructured{Object: o} }
func (o object) copy() *unstructured.Unstructured { return o.meta().DeepCopy() }

// field returns the value at a path such as "spec.nodeName", or "".
func (o object) field(path string) string {
	value, _, _ := unstructured.NestedFieldNoCopy(o, strings.Split(path, ".")...)
	if value == nil {
		return ""
	}
	return fmt.Sprint(value)
}

// event is a change of an object. before is nil if it was created, after is nil if it was deleted.
type event struct {
	version       int64
	resource      string
	before, after object
}

// Change is a change of an object. Before is nil if the object was created, After is nil if it was deleted.
// Neither may be modified.
type Change struct {
	Version       int64
	Before, After *unstructured.Unstructured
}

// Version returns the resourceVersion of the last change.
func (s *Server) Version() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.version
}

// Changes returns the changes of a resource after a resourceVersion, oldest first.
func (s *Server) Changes(resource string, after int64) (all []Change) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.since(after) {
		if e.resource != resource {
			continue
		}
		c := Change{Version: e.version}
		if e.before != nil {
			c.Before = e.before.meta()
		}
		if e.after != nil {
			c.After = e.after.meta()
		}
		all = append(all, c)
	}
	return all
}

// since returns the events after a version. The caller must hold the lock.
func (s *Server) since(version int64) []event {
	i, _ := slices.BinarySearchFunc(s.history, version+1, func(e event, v int64) int { return cmp.Compare(e.version, v) })
	return s.history[i:]
}

func keyOf(namespace, name string) string { return strings.TrimPrefix(namespace+"/"+name, "/") }

// Put creates or replaces an object, as another client would, and returns the stored object. obj can be
// anything that encodes to an object as JSON. A typed object needs no TypeMeta. If the object exists, it keeps
// its UID.
func (s *Server) Put(obj any) *unstructured.Unstructured {
	u := &unstructured.Unstructured{}
	data, err := json.Marshal(obj)
	if err == nil {
		err = json.Unmarshal(data, &u.Object)
	}
	if err != nil {
		panic(fmt.Sprintf("put %T: %v", obj, err))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.resourceOf(obj, u.GroupVersionKind())
	u.SetGroupVersionKind(r.Kind)
	return s.store(r.Name, u).copy()
}

// Load reads the stored object with the name and namespace of a typed object into it. It reports whether the
// object exists.
func (s *Server) Load(into metav1.Object) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	o := s.objects[s.resourceOf(into, schema.GroupVersionKind{}).Name][keyOf(into.GetNamespace(), into.GetName())]
	if o == nil {
		return false
	}
	reflect.ValueOf(into).Elem().SetZero()
	if err := convert.FromUnstructured(o, into); err != nil {
		panic(fmt.Sprintf("load %T: %v", into, err))
	}
	return true
}

// resourceOf returns the resource of a kind or, if kind is empty, of the Go type of obj. The caller must hold
// the lock.
func (s *Server) resourceOf(obj any, kind schema.GroupVersionKind) Resource {
	i := slices.IndexFunc(s.resources, func(r Resource) bool {
		return r.Kind == kind || kind.Kind == "" && r.Kind.Kind == reflect.Indirect(reflect.ValueOf(obj)).Type().Name()
	})
	if i < 0 {
		panic(fmt.Sprintf("the server has no resource for %T %s", obj, kind))
	}
	return s.resources[i]
}

// Remove deletes an object immediately, even if it has finalizers. It does nothing if the object does not
// exist.
func (s *Server) Remove(resource, namespace, name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.drop(resource, keyOf(namespace, name))
}

// Object returns a copy of a stored object, or nil if it does not exist.
func (s *Server) Object(resource, namespace, name string) *unstructured.Unstructured {
	s.mu.Lock()
	defer s.mu.Unlock()
	if o := s.objects[resource][keyOf(namespace, name)]; o != nil {
		return o.copy()
	}
	return nil
}

// Snapshot contains the objects of a server at one time.
type Snapshot map[string]map[string]object

// Snapshot returns all current objects.
func (s *Server) Snapshot() Snapshot {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := Snapshot{}
	for resource, all := range s.objects {
		out[resource] = maps.Clone(all)
	}
	return out
}

// Restore resets the objects to a snapshot, like the embedded API server: it deletes and writes objects with
// ordinary events and new resourceVersions, deletions first. Objects keep the UIDs they had in the snapshot.
func (s *Server) Restore(then Snapshot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, resource := range slices.Sorted(maps.Keys(s.objects)) {
		for _, key := range slices.Sorted(maps.Keys(s.objects[resource])) {
			if then[resource][key] == nil {
				s.drop(resource, key)
			}
		}
	}
	for _, resource := range slices.Sorted(maps.Keys(then)) {
		for _, key := range slices.Sorted(maps.Keys(then[resource])) {
			if was := then[resource][key]; !reflect.DeepEqual(was, s.objects[resource][key]) {
				s.write(resource, key, was.copy())
			}
		}
	}
}

// store writes an object. If it exists, it keeps its UID. The caller must hold the lock.
func (s *Server) store(resource string, u *unstructured.Unstructured) object {
	key := keyOf(u.GetNamespace(), u.GetName())
	if before := s.objects[resource][key]; before != nil {
		u.SetUID(before.meta().GetUID())
	} else if u.GetUID() == "" {
		s.uids++
		u.SetUID(types.UID(fmt.Sprintf("uid-%d", s.uids)))
	}
	if made := u.GetCreationTimestamp(); made.IsZero() {
		u.SetCreationTimestamp(metav1.NewTime(time.Now()))
	}
	return s.write(resource, key, u)
}

func (s *Server) write(resource, key string, u *unstructured.Unstructured) object {
	s.version++
	u.SetResourceVersion(strconv.FormatInt(s.version, 10))
	if s.objects[resource] == nil {
		s.objects[resource] = map[string]object{}
	}
	before := s.objects[resource][key]
	s.objects[resource][key] = u.Object
	s.history = append(s.history, event{s.version, resource, before, u.Object})
	s.changed()
	return u.Object
}

// drop deletes an object, if it exists. The caller must hold the lock.
func (s *Server) drop(resource, key string) {
	before := s.objects[resource][key]
	if before == nil {
		return
	}
	s.version++
	delete(s.objects[resource], key)
	s.history = append(s.history, event{s.version, resource, before, nil})
	s.changed()
}

func (s *Server) get(r *Request) (*http.Response, error) {
	o := s.objects[r.Resource][keyOf(r.Namespace, r.Name)]
	if o == nil {
		return nil, notFound(r)
	}
	return Reply(http.StatusOK, r.render(o)), nil
}

func notFound(r *Request) error {
	return apierrors.NewNotFound(schema.GroupResource{Group: r.Group, Resource: r.Resource}, r.Name)
}

// matching returns the objects of a list, sorted by key. The caller must hold the lock.
func (s *Server) matching(r *Request) []object {
	items := []object{}
	for _, key := range slices.Sorted(maps.Keys(s.objects[r.Resource])) {
		if o := s.objects[r.Resource][key]; r.matches(o) {
			items = append(items, r.render(o))
		}
	}
	return items
}
