// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failures

import (
	"cmp"
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
)

// This file has the client workload of TestNeverWorse. A workload asserts nothing itself. It
// records when it reaches its goals, and the test fails if Wherry is later than controller-runtime.

// clientCalls makes each call once, bypassing the cache. Each call has two goals: to return at
// all, and to succeed.
type clientCalls []call

// A call is one use of the client, on a ConfigMap of its own.
type call struct {
	At       time.Duration // since the start of the run
	Verb     string
	Form     form
	Deadline time.Duration // of the context; 0 means none
}

// A value that is listed several times is picked more often.
var clientKind = workloadKind{
	generate:     randomClientCalls,
	length:       5 * time.Minute,
	faultTargets: []requestClass{anyRequest, anyRequest, smallReads, lists, writes},
	objectCounts: []int{fewObjects},
	clientTimeouts: []time.Duration{
		noTimeout, 2 * time.Second, 2 * time.Second, 10 * time.Second, 30 * time.Second,
	},
}

func randomClientCalls(g generator) workload {
	return clientCalls(randomSlice(g, between{1, fewObjects}, g.call))
}

// call returns a random call. One in three has a deadline.
func (g generator) call() call {
	c := call{
		At:       g.startTime(),
		Verb:     pick(g, "get", "list", "create", "update", "patch", "delete"),
		Form:     g.form(),
		Deadline: g.upToSeconds(pick(g, 0, 0, 20)),
	}
	needsWholeObject := c.Verb == "create" || c.Verb == "update"
	if needsWholeObject && c.Form == metadataForm {
		c.Verb = "patch"
	}
	return c
}

func (w clientCalls) run(r *run) {
	p := r.newProgram(withoutElection)
	r.discoverConfigMaps(p)
	r.startManager(p)

	for i, c := range w {
		r.goAt(c.At, func() {
			ctx, cancel := context.WithTimeout(r.ctx, cmp.Or(c.Deadline, r.length))
			defer cancel()
			name := objectNameFor(c.Verb, i)

			err := p.call(ctx, c.Verb, c.Form, name)

			what := c.Verb + " " + name
			if err != nil {
				r.logRemark(fmt.Sprintf("%s: %v (reason %q)", what, err, apierrors.ReasonForError(err)))
			} else {
				r.reachGoal(what + " succeeds")
			}
			r.reachGoal(what + " returns")
		})
	}
}

// call sends one request. A write gives the object the label "changed". An empty result is an
// error, so that a library gets no credit for accepting a broken response.
func (p *program) call(ctx context.Context, verb string, f form, name string) error {
	if verb == "list" {
		list := f.configMapList()
		if err := p.liveList(ctx, list); err != nil {
			return err
		}
		if meta.LenList(list) == 0 {
			return fmt.Errorf("the %s list is empty", f)
		}
		return nil
	}

	methods := map[string]func(context.Context, object) error{
		"get":    p.liveGet,
		"create": p.create,
		"update": p.update,
		"patch":  p.patch,
		"delete": p.delete,
	}
	obj := f.changedConfigMap(name)
	if err := methods[verb](ctx, obj); err != nil {
		return err
	}
	if verb != "delete" && obj.GetResourceVersion() == "" {
		return fmt.Errorf("the %s object has no version", f)
	}
	return nil
}
