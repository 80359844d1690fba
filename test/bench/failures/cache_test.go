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

// This file has the cache workload of TestNeverWorse. A workload asserts nothing itself. It
// records when it reaches its goals, and the test fails if Wherry is later than controller-runtime.

// cachedReads changes ConfigMaps while a cache watches them. Its goals are that the cache syncs,
// that an event handler and Get see each change, and that the cache equals the server in the end.
type cachedReads struct {
	Form    form // in which the ConfigMaps are cached
	Changes []change
}

// A change is a write to one object.
type change struct {
	At   time.Duration // since the start of the run
	Verb string        // "create", "patch" or "delete"
	Own  bool          // made with the program's client, not by another client
}

// moreThanOnePage is a number of objects that exceeds the page size of 500.
const moreThanOnePage = 510

// A value that is listed several times is picked more often.
var cacheKind = workloadKind{
	generate: randomCachedReads,
	length:   12 * time.Minute,
	faultTargets: []requestClass{
		anyRequest, streamedLists, streamedLists, watches, watches, watches,
		lists, lists, smallReads, writes,
	},
	objectCounts:   []int{fewObjects, fewObjects, fewObjects, fewObjects, moreThanOnePage},
	clientTimeouts: []time.Duration{noTimeout, noTimeout, noTimeout, noTimeout, 30 * time.Second},
}

func randomCachedReads(g generator) workload {
	programWrites := g.oneIn(3)
	randomChange := func() change {
		return change{
			At:   g.startTime() + g.upToSeconds(pick(g, 0, 120)),
			Verb: pick(g, "create", "patch", "delete"),
			Own:  programWrites && g.oneIn(2),
		}
	}
	return cachedReads{
		Form:    g.form(),
		Changes: randomSlice(g, between{1, fewObjects}, randomChange),
	}
}

func (w cachedReads) run(r *run) {
	r.readsOnlyFromCache = true
	p := r.newProgram(withoutElection)
	r.discoverConfigMaps(p)
	r.startManager(p)

	handler := &recordingHandler{objects: map[string]object{}}
	informer := must(p.informer(r.ctx, w.Form.configMap("")))
	registration := must(informer.AddEventHandler(handler))
	listSucceeds := func() bool { return p.list(r.ctx, w.Form.configMapList()) == nil }
	r.goNow(func() { r.pollForGoal("the handler is synced", pollPeriod, registration.HasSynced) })
	r.goNow(func() { r.pollForGoal("a List succeeds", pollPeriod, listSucceeds) })

	for i, c := range w.Changes {
		name := objectNameFor(c.Verb, i)
		handlerSeesChange := func() bool {
			if obj := handler.get(name); obj != nil {
				return hasChangedLabel(obj)
			}
			return c.Verb == "delete" && registration.HasSynced()
		}
		getShowsChange := func() bool {
			obj := w.Form.configMap(name)
			if err := p.get(r.ctx, obj); err != nil {
				return c.Verb == "delete" && apierrors.IsNotFound(err)
			}
			return hasChangedLabel(obj)
		}

		r.goAt(c.At, func() {
			c.write(r, p, name)
			what := c.Verb + " " + name
			r.goNow(func() { r.pollForGoal("the handler sees "+what, pollPeriod, handlerSeesChange) })
			r.pollForGoal("Get shows "+what, pollPeriod, getShowsChange)
		})
	}

	r.goAt(r.length-time.Minute, func() {
		r.pollForGoal("List equals the server", 10*time.Second, func() bool {
			return w.cacheEqualsServer(r, p)
		})
	})
}

// write makes the change. If the program's own write fails, the change is stored all the same, so
// that both libraries have the same changes to see.
func (c change) write(r *run, p *program, name string) {
	if c.Own {
		err := p.call(r.ctx, c.Verb, typedForm, name)
		if err == nil {
			return
		}
		r.logRemark(err.Error())
	}
	c.storeDirectly(r.server, name)
}

// storeDirectly makes the change as another client would, out of reach of the faults.
func (c change) storeDirectly(s *server, name string) {
	s.locked(func() {
		if c.Verb == "delete" {
			s.remove(key{configMaps, name})
		} else {
			s.put(configMaps, typedForm.changedConfigMap(name))
		}
	})
}

// cacheEqualsServer compares the names and resourceVersions of all ConfigMaps.
func (w cachedReads) cacheEqualsServer(r *run, p *program) bool {
	list := w.Form.configMapList()
	if err := p.list(r.ctx, list); err != nil {
		return false
	}
	cached := map[string]string{}
	for _, item := range must(meta.ExtractList(list)) {
		obj := item.(object)
		cached[obj.GetName()] = obj.GetResourceVersion()
	}

	stored := map[string]string{}
	r.server.locked(func() {
		for _, obj := range r.server.objectsAt(configMaps, r.server.version()) {
			stored[obj.GetName()] = obj.GetResourceVersion()
		}
	})
	return maps.Equal(cached, stored)
}

// recordingHandler is an event handler that keeps the last state of each object, by name.
type recordingHandler struct {
	mu      sync.Mutex
	objects map[string]object
}

func (h *recordingHandler) get(name string) object {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.objects[name]
}

func (h *recordingHandler) OnAdd(obj any, _ bool) { h.OnUpdate(nil, obj) }

func (h *recordingHandler) OnUpdate(_, obj any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.objects[obj.(object).GetName()] = obj.(object)
}

func (h *recordingHandler) OnDelete(obj any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.objects, must(toolscache.DeletionHandlingObjectToName(obj)).Name)
}
