// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package kinds

import (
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
