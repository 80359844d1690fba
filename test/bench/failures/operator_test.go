// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failures

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"github.com/wherry-dev/wherry/client"
)

var operatorKind = workloadKind{
	length: 4 * time.Minute, objects: []int{fewObjects}, timeouts: []time.Duration{0, 0, 0, 30},
	classes: []class{anyRequest, streamedLists, watches, lists, smallReads, writes, writes, leaseRequests, eventWrites},
	draw: func(d dice) workload {
		return operator{Elect: d.oneIn(2), Changes: some(d, 1, 4, func() change {
			return change{At: d.when(), Verb: pick(d, "create", "patch")}
		})}
	},
}

// operator uses all parts together: a controller answers each change of a ConfigMap with an update and an event.
type operator struct {
	Elect   bool
	Changes []change
}

func (w operator) run(r *run) {
	r.cached = true
	p := r.library(r.config, w.Elect)
	r.discover(p)
	utilruntime.Must(p.control(func(ctx context.Context, name string) error {
		obj := &corev1.ConfigMap{ObjectMeta: named(name)}
		if err := p.get(ctx, obj); err != nil || !isChanged(obj) || obj.Data != nil {
			return client.IgnoreNotFound(err)
		}
		obj.Data = map[string]string{"answered": "true"}
		if err := p.update(ctx, obj); err != nil {
			return err
		}
		p.recorder.Eventf(obj, nil, corev1.EventTypeNormal, "Answered", "Update", "Answered the change")
		return nil
	}))
	r.launch(p)
	for i, c := range w.Changes {
		r.at(c.At, func() { c.store(r.server, target(c.Verb, i)) })
	}
	r.at(0, func() { w.keepLabel(r, p) })
	answered := 0
	r.follow(func(rev revision) {
		if obj, ok := rev.object.(*corev1.ConfigMap); ok && obj.Data != nil {
			answered++
			r.reach(fmt.Sprint(answered, " changes are answered"))
		}
	})
}

// keepLabel patches an object every ten seconds, mostly without a change. Someone removes its label at the first change. The reads
// also fill the cache before the election, so that a new leader has to catch up.
func (w operator) keepLabel(r *run, p *program) {
	r.server.locked(func() { r.server.put(configMaps, withLabel(typed.object(labelled))) })
	r.at(w.Changes[0].At+time.Millisecond, func() {
		r.server.locked(func() { r.server.put(configMaps, typed.object(labelled)) })
	})
	for period := 10 * time.Second; sleep(r.ctx, period-r.now()%period); {
		obj := &corev1.ConfigMap{ObjectMeta: named(labelled)}
		if p.get(r.ctx, obj) != nil || !p.isElected() {
			continue
		}
		// With an election this is no goal: no fault hits these patches, but Wherry holds them back while it cannot renew its lease.
		if before := obj.DeepCopy(); p.patchFrom(r.ctx, before, withLabel(obj)) == nil && before.Labels == nil && !w.Elect {
			r.reach("the label is restored")
		}
	}
}

// labelled is the name of the object of keepLabel.
const labelled = "labelled"

func withLabel(obj object) object {
	obj.SetLabels(map[string]string{"kept": "true"})
	return obj
}

func (p *program) isElected() bool {
	select {
	case <-p.Elected():
		return true
	default:
		return false
	}
}
