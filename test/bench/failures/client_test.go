// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package failures

import (
	"cmp"
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// fewObjects is enough for each call or change to have an object of its own.
const fewObjects = 8

var clientKind = workloadKind{
	length: 5 * time.Minute, objects: []int{fewObjects}, timeouts: []time.Duration{0, 2, 2, 10, 30},
	classes: []class{anyRequest, anyRequest, smallReads, lists, writes},
	draw: func(d dice) workload {
		return clientCalls(some(d, 1, fewObjects, func() call {
			c := call{At: d.when(), Verb: pick(d, "get", "list", "create", "update", "patch", "delete"), Form: pick(d, forms...), Deadline: d.upTo(0, 0, 20)}
			if c.Form == "metadata" && (c.Verb == "create" || c.Verb == "update") {
				c.Verb = "patch"
			}
			return c
		}))
	},
}

// clientCalls makes each call once, past the cache. It wants them to return, and to succeed.
type clientCalls []call

type call struct {
	At       time.Duration
	Verb     string
	Form     form
	Deadline time.Duration // of the context, if not 0
}

func (w clientCalls) run(r *run) {
	p := r.library(r.config, false)
	r.discover(p)
	r.launch(p)
	for i, c := range w {
		r.at(c.At, func() {
			ctx, cancel := context.WithTimeout(r.ctx, cmp.Or(c.Deadline, r.length))
			defer cancel()
			name := target(c.Verb, i)
			what := c.Verb + " " + name
			if err := p.call(ctx, c.Verb, c.Form, name); err != nil {
				r.remark(fmt.Sprintf("%s: %v (reason %q)", what, err, apierrors.ReasonForError(err)))
			} else {
				r.reach(what + " succeeds")
			}
			r.reach(what + " returns")
		})
	}
}

// target returns the name of the object for the i-th call or change.
func target(verb string, i int) string {
	if verb == "create" {
		return fmt.Sprint("new-", i)
	}
	return fmt.Sprint("old-", i)
}

// call sends one request. A write gives the object the label "changed".
func (p *program) call(ctx context.Context, verb string, f form, name string) error {
	if verb == "list" {
		list := f.list()
		err := p.liveList(ctx, list)
		if err == nil && meta.LenList(list) == 0 {
			return fmt.Errorf("the %s list is empty", f)
		}
		return err
	}
	obj := f.changed(name)
	err := map[string]func(context.Context, object) error{
		"get": p.liveGet, "create": p.create, "update": p.update, "patch": p.patch, "delete": p.delete,
	}[verb](ctx, obj)
	if err == nil && verb != "delete" && obj.GetResourceVersion() == "" {
		return fmt.Errorf("the %s object has no version", f)
	}
	return err
}

// A form is a way to hold ConfigMaps in Go.
type form string

const typed form = "typed"

var forms = []form{typed, typed, typed, "unstructured", "metadata"}

func (f form) object(name string) object {
	var obj object = &corev1.ConfigMap{}
	switch f {
	case "unstructured":
		obj = &unstructured.Unstructured{}
	case "metadata":
		obj = &metav1.PartialObjectMetadata{}
	}
	obj.GetObjectKind().SetGroupVersionKind(kinds[configMaps])
	obj.SetNamespace(namespace)
	obj.SetName(name)
	return obj
}

func (f form) changed(name string) object {
	obj := f.object(name)
	obj.SetLabels(map[string]string{"changed": "true"})
	return obj
}

func isChanged(obj object) bool { return obj.GetLabels()["changed"] != "" }

func (f form) list() objectList {
	var list objectList = &corev1.ConfigMapList{}
	switch f {
	case "unstructured":
		list = &unstructured.UnstructuredList{}
	case "metadata":
		list = &metav1.PartialObjectMetadataList{}
	}
	list.GetObjectKind().SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("ConfigMapList"))
	return list
}
