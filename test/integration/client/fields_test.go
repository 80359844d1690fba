// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// Every reader applies both of two MatchingFields.
func TestListByTwoFieldOptions(t *testing.T) {
	live, err := client.New(config, client.Options{Scheme: fake.NewClientBuilder().Build().Scheme()})
	must(t, err)
	faked := fake.NewClientBuilder().Build()
	mine, theirs := namespace(t, live), namespace(t, live)
	for _, c := range []client.Client{live, faked} {
		must(t, c.Create(t.Context(), &corev1.ConfigMap{Namespace: mine, Name: "twice"}))
		must(t, c.Create(t.Context(), &corev1.ConfigMap{Namespace: theirs, Name: "twice"}))
	}
	cached, err := cache.New(config, cache.Options{Scheme: live.Scheme()})
	must(t, err)
	stopped := make(chan error, 1)
	go func() { stopped <- cached.Start(t.Context()) }()
	t.Cleanup(func() { must(t, <-stopped) })
	cached.WaitForCacheSync(t.Context())

	for name, reader := range map[string]client.Reader{"server": live, "cache": cached, "fake": faked} {
		var list corev1.ConfigMapList
		must(t, reader.List(t.Context(), &list,
			client.MatchingFields{"metadata.namespace": mine}, client.MatchingFields{"metadata.name": "twice"}))

		expect.Equal(t, "items from the "+name, len(list.Items), 1)
	}
}

// An index does not let the fake's DeleteAllOf accept a field that the server refuses. It may still
// provide a field that the server supports.
func TestFakeDeleteAllOfAcceptsTheServersFields(t *testing.T) {
	live, err := client.New(config, client.Options{Scheme: fake.NewClientBuilder().Build().Scheme()})
	must(t, err)
	ns := namespace(t, live)

	fieldsByKind := map[string][]string{
		"Secret.v1.":                {"type", "metadata.name"},
		"ConfigMap.v1.":             {"type"},
		"Event.v1.":                 {"involvedObject.name", "reason", "source", "regarding.name"},
		"Event.v1.events.k8s.io":    {"involvedObject.name", "reportingController", "regarding.name"},
		"Pod.v1.":                   {"spec.nodeName", "spec.hostNetwork", "status.nominatedNodeName", "spec.priority"},
		"Service.v1.":               {"spec.type", "spec.clusterIP"},
		"ReplicationController.v1.": {"status.replicas"},
		"ReplicaSet.v1.apps":        {"status.replicas"},
		"StatefulSet.v1.apps":       {"status.successful"},
		"Job.v1.batch":              {"status.successful"},
	}
	for name, fields := range fieldsByKind {
		kind, _ := schema.ParseKindArg(name)
		t.Run(kind.GroupKind().String(), func(t *testing.T) {
			if kind.Kind == "Service" {
				harness.NeedKubernetes(t, 31, "the field selectors of Services")
			}
			var obj unstructured.Unstructured
			obj.SetGroupVersionKind(*kind)
			for _, field := range append(fields, "owner") {
				faked := fake.NewClientBuilder().WithIndex(&obj, field, func(client.Object) []string { return nil }).Build()
				options := []client.DeleteAllOfOption{client.InNamespace(ns), client.MatchingFields{field: "a"}}

				got, want := faked.DeleteAllOf(t.Context(), &obj, options...), live.DeleteAllOf(t.Context(), &obj, options...)

				expect.Equal(t, "reason for "+name+" by "+field, apierrors.ReasonForError(got), apierrors.ReasonForError(want))
			}
		})
	}
}
