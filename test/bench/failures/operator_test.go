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

// This file has the operator workload of TestNeverWorse. A workload asserts nothing itself. It
// records when it reaches its goals, and the test fails if Wherry is later than controller-runtime.

// operator uses all parts of a library together. Its goals are that a controller answers each
// change of a ConfigMap with an update, and that a periodic patch restores a removed label.
type operator struct {
	Elect   bool     // the manager uses leader election
	Changes []change // by another client
}

// A value that is listed several times is picked more often.
var operatorKind = workloadKind{
	generate: randomOperator,
	length:   4 * time.Minute,
	faultTargets: []requestClass{
		anyRequest, streamedLists, watches, lists, smallReads,
		writes, writes, leaseRequests, eventWrites,
	},
	objectCounts:   []int{fewObjects},
	clientTimeouts: []time.Duration{noTimeout, noTimeout, noTimeout, 30 * time.Second},
}

func randomOperator(g generator) workload {
	return operator{
		Elect: g.oneIn(2),
		Changes: randomSlice(g, between{1, 4}, func() change {
			return change{At: g.startTime(), Verb: pick(g, "create", "patch")}
		}),
	}
}

func (w operator) run(r *run) {
	r.readsOnlyFromCache = true
	p := r.newProgram(w.Elect)
	r.discoverConfigMaps(p)
	utilruntime.Must(p.addController(p.answerChange))
	r.startManager(p)

	for i, c := range w.Changes {
		r.goAt(c.At, func() { c.storeDirectly(r.server, objectNameFor(c.Verb, i)) })
	}
	r.goNow(func() { w.keepLabel(r, p) })

	answered := 0
	r.forEachWrite(func(write revision) {
		if obj, ok := write.object.(*corev1.ConfigMap); ok && isAnswered(obj) {
			answered++
			r.reachGoal(fmt.Sprintf("%d changes are answered", answered))
		}
	})
}

// answerChange is the reconciler. It writes data into a changed ConfigMap, and records an event.
func (p *program) answerChange(ctx context.Context, name string) error {
	obj := &corev1.ConfigMap{ObjectMeta: objectMeta(name)}
	if err := p.get(ctx, obj); err != nil {
		return client.IgnoreNotFound(err)
	}
	if !hasChangedLabel(obj) || isAnswered(obj) {
		return nil
	}

	obj.Data = map[string]string{"answered": "true"}
	if err := p.update(ctx, obj); err != nil {
		return err
	}
	p.recorder.Eventf(obj, nil, corev1.EventTypeNormal, "Answered", "Update", "Answered the change")
	return nil
}

func isAnswered(obj *corev1.ConfigMap) bool { return obj.Data != nil }

// labelledName is the name of the ConfigMap that keepLabel patches.
const labelledName = "labelled"

// keepLabel patches a label onto a ConfigMap every ten seconds. Most of these patches change
// nothing, so Wherry may skip them. It must not skip the one after another client removed the label.
func (w operator) keepLabel(r *run, p *program) {
	r.server.locked(func() { r.server.put(configMaps, withLabel(typedForm.configMap(labelledName))) })
	removeLabel := func() {
		r.server.locked(func() { r.server.put(configMaps, typedForm.configMap(labelledName)) })
	}
	r.goAt(w.Changes[0].At+time.Millisecond, removeLabel)

	const period = 10 * time.Second
	for sleep(r.ctx, period-r.now()%period) { // until the next multiple of period
		// Reading before the election fills the cache, so that a new leader has to catch up.
		obj := &corev1.ConfigMap{ObjectMeta: objectMeta(labelledName)}
		if err := p.get(r.ctx, obj); err != nil || !p.isElected() {
			continue
		}

		before := obj.DeepCopy()
		if err := p.patchFrom(r.ctx, before, withLabel(obj)); err != nil {
			continue
		}

		// With leader election, this is not a goal. No fault hits these patches, but Wherry
		// holds them back on purpose while it cannot renew its lease.
		if before.Labels == nil && !w.Elect {
			r.reachGoal("the label is restored")
		}
	}
}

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
