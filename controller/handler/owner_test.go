// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// These tests send events for a Pod in the namespace "a" to EnqueueRequestForOwner. They write a
// queued request as namespace/name@priority.

package handler

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Like metav1.GetControllerOf, OnlyControllerOwner looks only at the first controller reference.
func TestOnlyTheFirstControllerCounts(t *testing.T) {
	replicaSetRef := func(name string, isController *bool) metav1.OwnerReference {
		return metav1.OwnerReference{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: name, Controller: isController}
	}
	unmarked := replicaSetRef("unmarked", nil)
	notController := replicaSetRef("not-controller", new(false))
	first := replicaSetRef("first", new(true))
	second := replicaSetRef("second", new(true))
	node := metav1.OwnerReference{APIVersion: "v1", Kind: "Node", Name: "n", Controller: new(true)}

	cases := map[string]struct {
		child *corev1.Pod
		want  []string
	}{
		"no controller":             {child: pod("p", unmarked, notController), want: nil},
		"the first is another kind": {child: pod("p", node, second), want: nil},
		"two controllers": {
			child: pod("p", unmarked, notController, first, second),
			want:  []string{"a/first@0"},
		},
	}
	workingMapper := mapper(nil)
	h := EnqueueRequestForOwner(scheme(t), workingMapper, &appsv1.ReplicaSet{}, OnlyControllerOwner())
	for name, tc := range cases {
		queued := queuedByEvent(t, h, tc.child)["delete"] // any type of event would do

		wantQueued(t, name, queued, tc.want...)
	}
}

// To find out whether an owner is namespaced, the handler looks up the version of its Go type, and
// then that of the reference. Here the Go type is a v1 Node, but the server has Nodes only in v2.
func TestOwnerWhoseVersionIsNotServed(t *testing.T) {
	cases := map[string]struct {
		refVersions []string // for each, the Pod has an owner named node-<version>
		mapperErr   error
		wantQueued  []string
		wantLookups int
		wantLog     string // empty if nothing may be logged
	}{
		"the served version": {refVersions: []string{"v2"}, wantQueued: []string{"/node-v2@0"}, wantLookups: 2},
		"the type's version": {refVersions: []string{"v1"}, wantLookups: 1, wantLog: "unknown kind"},
		"malformed version":  {refVersions: []string{"a/b/c"}, wantLookups: 0},
		"an unknown version, then the served one": {
			refVersions: []string{"v3", "v2"},
			wantQueued:  []string{"/node-v2@0"},
			wantLookups: 4, // v1 and v3, then v1 and v2
			wantLog:     `"name"="node-v3"`,
		},
		"discovery fails": {
			refVersions: []string{"v2"},
			mapperErr:   errors.New("no discovery"),
			wantQueued:  []string{"a/node-v2@0"}, // falls back to the Pod's namespace
			wantLookups: 1,
			wantLog:     "no discovery",
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			served := meta.NewDefaultRESTMapper(nil)
			served.Add(schema.GroupVersionKind{Version: "v2", Kind: "Node"}, meta.RESTScopeRoot)
			restMapper := &countingMapper{RESTMapper: served, err: tc.mapperErr}
			h := EnqueueRequestForOwner(scheme(t), restMapper, &corev1.Node{})
			child := pod("p")
			for _, version := range tc.refVersions {
				owner := metav1.OwnerReference{APIVersion: version, Kind: "Node", Name: "node-" + version}
				owner.Controller = new(false)
				child.OwnerReferences = append(child.OwnerReferences, owner)
			}
			var logged string
			logger := funcr.New(func(_, line string) { logged += line }, funcr.Options{})

			queued := runHandler(t, func(ctx context.Context, q queue) {
				h.Create(logr.NewContext(ctx, logger), event.CreateEvent{Object: child}, q)
			})

			expect.Equal(t, "queued requests", queued, tc.wantQueued)
			expect.Equal(t, "lookups", restMapper.asked, tc.wantLookups)
			if tc.wantLog == "" {
				expect.Equal(t, "log", logged, "")
			} else {
				expect.Contains(t, "log", logged, tc.wantLog)
			}
		})
	}
}

// EnqueueRequestForOwner cannot return an error, so Validate and prepare report a bad owner type.
func TestInvalidOwnerIsNamed(t *testing.T) {
	cases := map[string]struct {
		owner   client.Object
		wantErr string
	}{
		"nil pointer":       {owner: (*corev1.Node)(nil), wantErr: "owner type is nil"},
		"not in the scheme": {owner: &corev1.Node{}, wantErr: "kind of *v1.Node"},
	}
	emptyScheme, workingMapper := runtime.NewScheme(), mapper(nil)
	for name, tc := range cases {
		h := EnqueueRequestForOwner(emptyScheme, workingMapper, tc.owner)

		expect.Contains(t, name+": Validate", fmt.Sprint(Validate(h)), tc.wantErr)
		expect.Contains(t, name+": Prepare", fmt.Sprint(prepare(h)), tc.wantErr)
	}
}
