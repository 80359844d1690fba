// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"testing"
	"testing/synctest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests cover the metadata that a real server sets. manifest builds the object a/x from YAML.

// ownIdentityYAML is metadata in which the caller has set such fields itself.
const ownIdentityYAML = `metadata: {uid: own, generation: 7, creationTimestamp: "1990-01-01T00:00:00Z"}`

const (
	generatedUID = "(any UUID)"
	thisYear     = 2000 // on the clock of testing/synctest
)

// identity summarizes the UID, generation and creationTimestamp. Unset fields are zero.
type identity struct {
	uid        string
	generation int64
	createdIn  int // the year
}

// storedIdentity returns the identity of the stored object a/x.
func storedIdentity(t *testing.T, c client.Client, kind string) identity {
	const uuidLength = 36
	obj := emptyManifest(kind)
	must(t, c.Get(t.Context(), client.ObjectKeyFromObject(obj), obj))

	got := identity{uid: string(obj.GetUID()), generation: obj.GetGeneration()}
	if len(got.uid) == uuidLength {
		got.uid = generatedUID
	}
	if created := obj.GetCreationTimestamp(); !created.IsZero() {
		got.createdIn = created.UTC().Year()
	}
	return got
}

// By default, the client stores these fields as the caller sets them. With the behaviours Identity
// and Generations, it maintains them as a server does.
func TestUIDGenerationAndCreationTimestamp(t *testing.T) {
	ownIdentity := identity{uid: "own", generation: 7, createdIn: 1990}
	tests := map[string]identityCase{
		"Build sets nothing by default": {
			kind: customKind, preload: "spec: {}",
			want: identity{},
		},
		"Build with Identity": {
			behaviour: Identity, kind: customKind, preload: "spec: {}",
			want: identity{uid: generatedUID, createdIn: thisYear},
		},
		"Build with Generations": {
			behaviour: Generations, kind: customKind, preload: "spec: {}",
			want: identity{generation: 1},
		},
		"Build gives a Secret no generation": {
			behaviour: Generations, kind: "v1 Secret", preload: "data: {}",
			want: identity{},
		},
		"Build keeps the caller's values": {
			behaviour: Identity | Generations, kind: customKind, preload: ownIdentityYAML,
			want: ownIdentity,
		},
		"Create keeps them by default": {
			kind: customKind, create: ownIdentityYAML,
			want: ownIdentity,
		},
		"Create replaces them like a server": {
			behaviour: Identity | Generations, kind: customKind, create: ownIdentityYAML,
			want: identity{uid: generatedUID, generation: 1, createdIn: thisYear},
		},
		"Update stores them by default": {
			kind: podKind, preload: "metadata: {uid: old}", update: ownIdentityYAML + ", spec: {nodeName: node}",
			want: ownIdentity,
		},
		"Update that omits them clears only the generation": {
			kind: podKind, preload: ownIdentityYAML, update: "spec: {nodeName: node}",
			want: identity{uid: "own", generation: 0, createdIn: 1990},
		},
		"Update ignores them like a server": {
			behaviour: Identity | Generations, kind: podKind, preload: "metadata: {uid: own}", update: ownIdentityYAML,
			want: identity{uid: "own", generation: 1, createdIn: thisYear},
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) { synctest.Test(t, test.run) })
	}
}

type identityCase struct {
	behaviour               Behaviour
	kind                    string
	preload, create, update string // the object's content in each step; empty to skip the step
	want                    identity
}

func (test identityCase) run(t *testing.T) {
	builder := NewClientBuilder().WithServerBehaviour(test.behaviour)
	if test.preload != "" {
		builder.WithObjects(manifest(test.kind, test.preload))
	}
	c := builder.Build()

	if test.create != "" {
		must(t, c.Create(t.Context(), manifest(test.kind, test.create)))
	}
	if test.update != "" {
		must(t, c.Update(t.Context(), manifest(test.kind, test.update)))
	}

	expect.Equal(t, "identity", storedIdentity(t, c, test.kind), test.want)
}

// Service is one of the kinds for which an Update of an absent object creates it.
func TestUpdateThatCreatesClearsWhatOnlyTheServerSets(t *testing.T) {
	service := manifest("v1 Service", `metadata: {resourceVersion: "5", selfLink: /x, `+
		`deletionGracePeriodSeconds: 5, deletionTimestamp: "2000-01-01T00:00:00Z"}`)

	must(t, NewFakeClient().Update(t.Context(), service))

	expectJSON(t, "metadata", service.Object["metadata"], `{"name":"x","namespace":"a","resourceVersion":"1"}`)
}

// Both are taken from the stored object. The dry run leaves its initial version, 999, visible.
func TestWriteMayOmitNamespaceAndVersion(t *testing.T) {
	c := NewFakeClient(cm("a", "x"))
	configMap := cm("a", "x")
	removeBoth := mergePatch(`{"metadata":{"namespace":null,"resourceVersion":null}}`)

	must(t, c.Patch(t.Context(), configMap, removeBoth, client.DryRunAll))

	expectJSON(t, "metadata", configMap.ObjectMeta, `{"name":"x","namespace":"a","resourceVersion":"999"}`)
}
