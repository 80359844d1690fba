// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failures

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
)

// namespace holds all objects.
const namespace = "default"

type object interface {
	metav1.Object
	runtime.Object
}

type key struct{ resource, name string }

// A revision is one write. Its object never changes.
type revision struct {
	key
	event  watch.EventType
	object object
}

// store stands for etcd and the watch cache. All kinds share one sequence of versions.
type store struct {
	history    []revision // version n is at index n-1
	current    map[key]object
	compacted  int           // the oldest version that etcd has
	cacheStart int           // the oldest version from which a watch can resume
	changed    chan struct{} // closed and replaced at each write
}

func (s *store) version() int { return len(s.history) }

func (s *store) put(resource string, obj object) object {
	if s.current[key{resource, obj.GetName()}] != nil {
		return s.commit(resource, watch.Modified, obj)
	}
	return s.commit(resource, watch.Added, obj)
}

func (s *store) remove(k key) {
	if old := s.current[k]; old != nil {
		s.commit(k.resource, watch.Deleted, old)
	}
}

func (s *store) commit(resource string, event watch.EventType, obj object) object {
	k := key{resource, obj.GetName()}
	obj = obj.DeepCopyObject().(object)
	obj.SetResourceVersion(strconv.Itoa(s.version() + 1))
	obj.SetUID(types.UID("uid-" + obj.GetResourceVersion()))
	if old := s.current[k]; old != nil {
		obj.SetUID(old.GetUID())
	}
	obj.GetObjectKind().SetGroupVersionKind(kinds[resource])
	s.history = append(s.history, revision{k, event, obj})
	s.current[k] = obj
	if event == watch.Deleted {
		delete(s.current, k)
	}
	close(s.changed)
	s.changed = make(chan struct{})
	return obj
}

// at returns the objects of a resource at a version, sorted by name.
func (s *store) at(resource string, version int) []object {
	state := map[string]object{}
	for _, r := range s.history[:version] {
		switch {
		case r.resource != resource:
		case r.event == watch.Deleted:
			delete(state, r.name)
		default:
			state[r.name] = r.object
		}
	}
	return slices.SortedFunc(maps.Values(state), func(a, b object) int { return strings.Compare(a.GetName(), b.GetName()) })
}

func named(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Namespace: namespace, Name: name} }
