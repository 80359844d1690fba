// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failures

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

var discoveryKind = workloadKind{
	length: 4 * time.Minute, objects: []int{1}, timeouts: []time.Duration{0, 0, 2, 30},
	classes: []class{anyRequest, rootDiscovery, groupDiscovery, otherDiscovery},
	draw: func(d dice) workload {
		w := some(d, 1, 6, func() lookup {
			return lookup{
				At: d.when(), By: pick(d, "kind and version", "kind and version", "kind", "resource"), Install: d.oneIn(3),
				Kind: pick(d, kinds[configMaps], kinds[leases], schema.GroupVersionKind{
					Group: pick(d, "events.k8s.io", "new.example"), Version: "v1", Kind: pick(d, "Widget", "Gadget"),
				}, schema.GroupVersionKind{Group: "new.example", Version: "v1", Kind: "Widget"}),
			}
		})
		slices.SortFunc(w, func(a, b lookup) int { return cmp.Compare(a.At, b.At) })
		return lookups(w)
	},
}

// lookups asks the RESTMapper for one kind after the other, each until the answer is right.
type lookups []lookup

type lookup struct {
	At      time.Duration
	Kind    schema.GroupVersionKind
	By      string
	Install bool // the kind is installed just before, if the server lacks it
}

func (w lookups) run(r *run) {
	p, s := r.library(r.config, false), r.server
	r.launch(p)
	for i, l := range w {
		if !sleep(r.ctx, l.At-r.now()) {
			return
		}
		var exists bool
		s.locked(func() {
			if exists = slices.Contains(s.installed, l.Kind); !exists && l.Install {
				s.installed, exists = append(s.installed, l.Kind), true
			}
		})
		r.pursue(fmt.Sprintf("lookup %d is right that %s exists: %t", i, l.Kind.GroupKind(), exists), pollPeriod, func() bool {
			err := l.ask(p.GetRESTMapper())
			return exists && err == nil || !exists && meta.IsNoMatchError(err)
		})
	}
}

func (l lookup) ask(mapper meta.RESTMapper) (err error) {
	switch l.By {
	case "kind":
		_, err = mapper.RESTMapping(l.Kind.GroupKind())
	case "resource":
		_, err = mapper.KindFor(l.Kind.GroupVersion().WithResource(plural(l.Kind.Kind)))
	default:
		_, err = mapper.RESTMapping(l.Kind.GroupKind(), l.Kind.Version)
	}
	return err
}
