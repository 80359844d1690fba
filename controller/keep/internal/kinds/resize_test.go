// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package kinds

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

func parse[T any](t *testing.T, format string, args ...any) (value T) {
	t.Helper()
	err := yaml.Unmarshal(fmt.Appendf(nil, format, args...), &value)
	if err != nil {
		t.Fatal(err)
	}
	return value
}

func TestPlanResizes(t *testing.T) {
	const statefulSet = `{metadata: {name: db}, spec: {
  volumeClaimTemplates: [{metadata: {name: data}, spec: {resources: {requests: {storage: %s}}}}]}}`
	const pvc = `{metadata: {name: data-db-0}, spec: {resources: {requests: {storage: %s}}}, status: {%s}}`
	const bound, pending = "phase: Bound, capacity: {storage: 2Gi}", "phase: Pending"
	for _, test := range []struct{ old, desired, request, status, want string }{
		{"2Gi", "2Gi", "2Gi", bound, "[]"},
		{"2Gi", "3Gi", "2Gi", bound, "[enlarge 3Gi]"},
		{"2Gi", "3Gi", "5Gi", bound, "[]"}, // somebody has asked for more
		{"9Gi", "3Gi", "9Gi", bound, "[lower the request of 3Gi]"},
		{"9Gi", "3Gi", "5Gi", bound, "[]"},
		{"9Gi", "3Gi", "2Gi", bound, "[enlarge 3Gi]"},
		{"9Gi", "2Gi", "9Gi", bound, "[lower the request of 2Gi]"},
		{"1Gi", "1Gi", "1Gi", bound, "[]"}, // the volume is larger than the request
		{"9Gi", "1Gi", "9Gi", bound, "ask for at least 2Gi"},
		{"2Gi", "2Gi", "2Gi", pending, "[]"},
		{"2Gi", "3Gi", "2Gi", pending, "data-db-0: it was never bound"},
		{"9Gi", "3Gi", "9Gi", pending, "data-db-0: it was never bound"},
	} {
		old, desired := parse[StatefulSetFields](t, statefulSet, test.old), parse[StatefulSetFields](t, statefulSet, test.desired)
		resizes, err := PlanResizes("owner", old, desired, []PVCFields{parse[PVCFields](t, pvc, test.request, test.status)})
		var steps []string
		for _, resize := range resizes {
			steps = append(steps, resize.Verb+" "+resize.Size.String())
		}
		got := fmt.Sprint(steps)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, test.want) {
			t.Errorf("%+v: got %s", test, got)
		}
	}
}

func TestWhichPVCsAreResized(t *testing.T) {
	const statefulSet = `{metadata: {name: db}, spec: {replicas: 2, ordinals: {start: 5}, selector: {matchLabels: {app: db}},
  volumeClaimTemplates: [{metadata: {name: data}, spec: {resources: {requests: {storage: %s}}}}]}}`
	const resized, ignored, pending = "resized", "ignored", "status: {phase: Pending}"
	controlled := func(by string) string { return "data-db-5, ownerReferences: [{controller: true, " + by + "}]" }
	old, next := parse[StatefulSetFields](t, statefulSet, "3Gi"), parse[StatefulSetFields](t, statefulSet, "2Gi")
	for _, test := range []struct{ metadata, rest, want string }{
		{"data-db-5", "", resized},
		{"data-db-106", "", resized},
		{"data-db-107", "", "far from"},
		{"data-db-4", "status: {capacity: {storage: 9Gi}}", "far from"},
		{"data-db-4, labels: {app: db}", "", resized},
		{"data-db-05", "", ignored},
		{"data-db-copy-5", "", ignored},
		{`"5"`, "", ignored},
		{`data-db-5, deletionTimestamp: "2020-01-01T00:00:00Z"`, "", ignored},
		{"data-db-6", pending, "its size cannot change"},
		{"data-db-7", pending, "no replica needs it"},
		{"data-db-5", pending + ", spec: {volumeName: v}", resized},
		{controlled("kind: StatefulSet, name: db"), "", resized},
		{controlled("kind: Pod, name: db-5"), "", resized},
		{controlled("kind: Site, uid: owner"), "", resized},
		{controlled("kind: StatefulSet, name: db-5"), pending, "by StatefulSet db-5"},
		{controlled("kind: Pod, name: db"), "", "by Pod db"},
	} {
		resizes, err := PlanResizes("owner", old, next, parse[[]PVCFields](t, "[{}, {metadata: {name: %s}, %s}]", test.metadata, test.rest))
		got := ignored
		if err != nil {
			got = err.Error()
		} else if len(resizes) > 0 {
			got = cmp.Or(resizes[0].LeftOut, resized)
		}
		if !strings.Contains(got, test.want) {
			t.Errorf("%+v: got %s", test, got)
		}
	}
}
