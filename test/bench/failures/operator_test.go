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
	answered := 0
	r.follow(func(rev revision) {
		if obj, ok := rev.object.(*corev1.ConfigMap); ok && obj.Data != nil {
			answered++
			r.reach(fmt.Sprint(answered, " changes are answered"))
		}
	})
}
