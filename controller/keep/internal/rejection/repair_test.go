// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rejection

import (
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
	"github.com/wherry-dev/wherry/internal/expect"
)

// An apply can be rejected because it conflicts with fields that others have set. To repair that,
// Reset replaces a part of the stored object with the desired one.

// parseFields decodes the fields of an object, written as YAML without the outer braces.
func parseFields(t *testing.T, fields string) (object jsontree.Object) {
	t.Helper()
	if err := yaml.Unmarshal([]byte("{"+fields+"}"), &object); err != nil {
		t.Fatal(err)
	}
	return object
}

type resetCase struct {
	path                  string // separated by spaces; empty for the whole object
	desired, stored, want string // see parseFields
}

func runResetCases(t *testing.T, tests map[string]resetCase) {
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			got := Reset(parseFields(t, tc.desired), parseFields(t, tc.stored), strings.Fields(tc.path))

			expect.Equal[any](t, "result", got, parseFields(t, tc.want))
		})
	}
}

func TestResetChangesOnlyWhatIsAtItsPath(t *testing.T) {
	runResetCases(t, map[string]resetCase{
		"a scalar is replaced":         {path: "a", desired: "a: 1", stored: "a: 2", want: "a: 1"},
		"a missing field is not added": {path: "a", desired: "a: 1", stored: "b: 2", want: "b: 2"},
		"an undesired field stays":     {path: "a", desired: "b: 1", stored: "a: 2", want: "a: 2"},
		"an object is replaced, but not its sibling": {
			path:    "a",
			desired: "a: {b: 1}, c: 1",
			stored:  "a: {d: 1}, c: 2",
			want:    "a: {b: 1}, c: 2",
		},
		"an object that has all desired fields stays": {
			path:    "a",
			desired: "a: {b: 1}, c: 1",
			stored:  "a: {b: 1, d: 1}",
			want:    "a: {b: 1, d: 1}",
		},
		"a list without names is replaced": {
			path:    "a",
			desired: "a: [{b: 1}]",
			stored:  "a: [{b: 2}, {b: 3}]",
			want:    "a: [{b: 1}]",
		},
		"a list with names is merged by name": {
			path:    "a",
			desired: "a: [{name: new}, {name: b, c: 1}]",
			stored:  "a: [{name: b}, {name: old}]",
			want:    "a: [{name: b, c: 1}, {name: old}, {name: new}]",
		},
		"a path into a list adds and removes no items": {
			path:    "a b",
			desired: "a: [{b: 1}, {name: new}]",
			stored:  "a: [{b: 2}, {b: 3}]",
			want:    "a: [{b: 1}, {b: 3}]",
		},
	})
}

// A limit or a security restriction that an administrator has added survives a repair, unless the
// desired object sets the same field.
func TestResetKeepsRestrictions(t *testing.T) {
	runResetCases(t, map[string]resetCase{
		"all limits stay if none is desired": {
			desired: "a: 1",
			stored:  "limits: {cpu: 1, memory: 1}",
			want:    "a: 1, limits: {cpu: 1, memory: 1}",
		},
		"the limit of another resource stays": {
			desired: "limits: {cpu: 1}",
			stored:  "limits: {cpu: 2, memory: 1}, requests: {cpu: 2}",
			want:    "limits: {cpu: 1, memory: 1}",
		},
		"a limit that stays keeps its request": {
			desired: "limits: {cpu: 1}",
			stored:  "limits: {cpu: 2, memory: 4}, requests: {cpu: 2, memory: 1}",
			want:    "limits: {cpu: 1, memory: 4}, requests: {memory: 1}",
		},
		"a limit stays even below the desired request": {
			desired: "requests: {cpu: 2}",
			stored:  "limits: {cpu: 1}, requests: {cpu: 1}",
			want:    "limits: {cpu: 1}, requests: {cpu: 2}",
		},
		"privileged mode is removed": {
			desired: "allowPrivilegeEscalation: false",
			stored:  "privileged: true",
			want:    "allowPrivilegeEscalation: false",
		},
		"a ban on escalation stays": {
			desired: "privileged: true",
			stored:  "allowPrivilegeEscalation: false",
			want:    "privileged: true, allowPrivilegeEscalation: false",
		},
		"a ban on escalation can be lifted explicitly": {
			desired: "allowPrivilegeEscalation: true",
			stored:  "allowPrivilegeEscalation: false",
			want:    "allowPrivilegeEscalation: true",
		},
		"a permission to escalate is removed": {
			desired: "runAsUser: 1",
			stored:  "allowPrivilegeEscalation: true",
			want:    "runAsUser: 1",
		},
		"the eviction policy stays": {
			desired: "a: 1",
			stored:  "b: false, unhealthyPodEvictionPolicy: theirs",
			want:    "a: 1, unhealthyPodEvictionPolicy: theirs",
		},
		"the eviction policy can be set explicitly": {
			desired: "unhealthyPodEvictionPolicy: ours",
			stored:  "unhealthyPodEvictionPolicy: theirs",
			want:    "unhealthyPodEvictionPolicy: ours",
		},
		"securityContext and initContainers stay": {
			desired: "a: 1",
			stored:  "securityContext: {b: 1}, initContainers: [{}]",
			want:    "a: 1, securityContext: {b: 1}, initContainers: [{}]",
		},
		"a Pod spec keeps nested limits and sidecars": {
			desired: "containers: [{name: web, image: b}]",
			stored: "hostPID: true, " +
				"containers: [{name: web, image: a, tty: true, resources: {limits: {cpu: 1}}}, {name: sidecar}]",
			want: "containers: [{name: web, image: b, resources: {limits: {cpu: 1}}}, {name: sidecar}]",
		},
	})
}

// DropEmptied removes the empty objects at the given paths, and parents that become empty (a). It
// keeps empty objects elsewhere (b), objects with fields, and list items (c).
func TestOnlyEmptiedObjectsAreDropped(t *testing.T) {
	object := parseFields(t, "a: {b: {}}, b: {}, c: [{d: {e: 1}}, {d: {}}]")

	DropEmptied(object, "", []string{"a.b", "c.d"})

	expect.Equal(t, "object", object, parseFields(t, "b: {}, c: [{d: {e: 1}}, {}]"))
}
