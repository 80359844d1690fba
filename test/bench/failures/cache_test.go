// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failures

import (
	"maps"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	toolscache "k8s.io/client-go/tools/cache"
)

var cacheKind = workloadKind{
	length: 12 * time.Minute, timeouts: []time.Duration{0, 0, 0, 0, 30},
	objects: []int{fewObjects, fewObjects, fewObjects, fewObjects, 510}, // a page has 500
	classes: []class{anyRequest, streamedLists, streamedLists, watches, watches, watches, lists, lists, smallReads, writes},
	draw: func(d dice) workload {
		own := d.oneIn(3)
		return cachedReads{Form: pick(d, forms...), Changes: some(d, 1, fewObjects, func() change {
			return change{At: d.when() + d.upTo(0, 120), Verb: pick(d, "create", "patch", "delete"), Own: own && d.oneIn(2)}
		})}
	},
}

// cachedReads wants each change to reach an event handler and cached reads, and the cache to be complete in the end.
type cachedReads struct {
	Form    form
	Changes []change
}

type change struct {
	At   time.Duration
	Verb string
	Own  bool // made with the program's client
}

// store makes the change as another client would.
func (c change) store(s *server, name string) {
	s.locked(func() {
		if c.Verb == "delete" {
			s.remove(key{configMaps, name})
		} else {
			s.put(configMaps, typed.changed(name))
		}
	})
}

func (w cachedReads) run(r *run) {
	r.cached = true
	p := r.library(r.config, false)
	r.discover(p)
	r.launch(p)
	seen := &view{objects: map[string]object{}}
	handler := must(must(p.informer(r.ctx, w.Form.object(""))).AddEventHandler(seen))
	r.at(0, func() { r.pursue("the handler is synced", pollPeriod, handler.HasSynced) })
	r.at(0, func() {
		r.pursue("a List succeeds", pollPeriod, func() bool { return p.list(r.ctx, w.Form.list()) == nil })
	})
	for i, c := range w.Changes {
		name, deleted := target(c.Verb, i), c.Verb == "delete"
		r.at(c.At, func() {
			if !c.Own {
				c.store(r.server, name)
			} else if err := p.call(r.ctx, c.Verb, typed, name); err != nil {
				r.remark(err.Error())
				c.store(r.server, name) // both libraries get the same changes to see
			}
			r.at(0, func() {
				r.pursue("the handler sees "+c.Verb+" "+name, pollPeriod, func() bool {
					obj := seen.get(name)
					return deleted && obj == nil && handler.HasSynced() || obj != nil && isChanged(obj)
				})
			})
			r.pursue("Get shows "+c.Verb+" "+name, pollPeriod, func() bool {
				obj := w.Form.object(name)
				err := p.get(r.ctx, obj)
				return deleted && apierrors.IsNotFound(err) || err == nil && isChanged(obj)
			})
		})
	}
	r.at(r.length-time.Minute, func() {
		r.pursue("List equals the server", 10*time.Second, func() bool { return w.isComplete(r, p) })
	})
}

func (w cachedReads) isComplete(r *run, p *program) bool {
	list := w.Form.list()
	if p.list(r.ctx, list) != nil {
		return false
	}
	got, want := map[string]string{}, map[string]string{}
	for _, item := range must(meta.ExtractList(list)) {
		got[item.(object).GetName()] = item.(object).GetResourceVersion()
	}
	r.server.locked(func() {
		for _, obj := range r.server.at(configMaps, r.server.version()) {
			want[obj.GetName()] = obj.GetResourceVersion()
		}
	})
	return maps.Equal(got, want)
}

// view is an event handler that keeps what it was told.
type view struct {
	mu      sync.Mutex
	objects map[string]object
}

func (v *view) get(name string) object {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.objects[name]
}

func (v *view) OnAdd(obj any, _ bool) { v.OnUpdate(nil, obj) }

func (v *view) OnUpdate(_, obj any) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.objects[obj.(object).GetName()] = obj.(object)
}

func (v *view) OnDelete(obj any) {
	v.mu.Lock()
	defer v.mu.Unlock()
	delete(v.objects, must(toolscache.DeletionHandlingObjectToName(obj)).Name)
}
