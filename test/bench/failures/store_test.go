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

// object is the client.Object of both libraries.
type object interface {
	metav1.Object
	runtime.Object
}

// A key identifies a stored object.
type key struct{ resource, name string }

// A revision is one write. Its object never changes.
type revision struct {
	key
	event  watch.EventType
	object object
}

// store is the storage of the in-memory API server. It stands for both etcd and the watch cache,
// and keeps every write. All kinds share one sequence of resourceVersions. Callers hold the lock
// of the server.
type store struct {
	history    []revision // version n is at index n-1
	current    map[key]object
	compacted  int           // the oldest version that etcd has
	cacheStart int           // the oldest version from which a watch can resume
	changed    chan struct{} // closed and replaced at each write
}

// version returns the resourceVersion of the last write.
func (s *store) version() int { return len(s.history) }

// put creates or replaces an object, and returns the stored copy.
func (s *store) put(resource string, obj object) object {
	if s.current[key{resource, obj.GetName()}] != nil {
		return s.commit(resource, watch.Modified, obj)
	}
	return s.commit(resource, watch.Added, obj)
}

// remove deletes an object, if it exists.
func (s *store) remove(k key) {
	if old := s.current[k]; old != nil {
		s.commit(k.resource, watch.Deleted, old)
	}
}

// commit records a write with the next resourceVersion, and wakes up the watches. It returns the
// stored copy of obj.
func (s *store) commit(resource string, event watch.EventType, obj object) object {
	k := key{resource, obj.GetName()}
	obj = obj.DeepCopyObject().(object)
	obj.SetResourceVersion(strconv.Itoa(s.version() + 1))
	obj.SetUID(types.UID("uid-" + obj.GetResourceVersion()))
	if old := s.current[k]; old != nil {
		obj.SetUID(old.GetUID())
	}
	obj.GetObjectKind().SetGroupVersionKind(kinds[resource])

	s.history = append(s.history, revision{key: k, event: event, object: obj})
	s.current[k] = obj
	if event == watch.Deleted {
		delete(s.current, k)
	}

	close(s.changed)
	s.changed = make(chan struct{})
	return obj
}

// objectsAt returns the objects of a resource as they were at a version, sorted by name.
func (s *store) objectsAt(resource string, version int) []object {
	state := map[string]object{}
	for _, write := range s.history[:version] {
		if write.resource != resource {
			continue
		}
		if write.event == watch.Deleted {
			delete(state, write.name)
		} else {
			state[write.name] = write.object
		}
	}

	byName := func(a, b object) int { return strings.Compare(a.GetName(), b.GetName()) }
	return slices.SortedFunc(maps.Values(state), byName)
}

func objectMeta(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: namespace, Name: name}
}
