// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package statefulset

import (
	"fmt"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/internal/expect"
)

// Kubernetes does not resize the PVCs of a StatefulSet when its claim template changes, so
// PlanResizes works out which ones to change. Here, the StatefulSet is "db" and its template is
// "data", so its PVCs are named data-db-ORDINAL.

const ownerUID = "owner" // of the object that owns the StatefulSet

// parseYAML formats a YAML document, and decodes it into a T.
func parseYAML[T any](t *testing.T, format string, args ...any) (value T) {
	t.Helper()
	if err := yaml.Unmarshal(fmt.Appendf(nil, format, args...), &value); err != nil {
		t.Fatal(err)
	}
	return value
}

// A PVC grows with its template. Its request is lowered only to take back an expansion that has not
// happened, and only to more than the volume's capacity.
func TestPlanResizes(t *testing.T) {
	const statefulSetYAML = `
metadata: {name: db}
spec:
  volumeClaimTemplates: [{metadata: {name: data}, spec: {resources: {requests: {storage: %s}}}}]`
	const pvcYAML = `{metadata: {name: data-db-0}, spec: {resources: {requests: {storage: %s}}}, status: %s}`
	const neverBound = "data-db-0: it was never bound"
	tests := map[string]struct {
		from, to string // the old and the new size in the template
		request  string // of the PVC
		pending  bool   // if false, the PVC is bound to a volume of 2Gi
		want     string // the planned change, if any
		wantErr  string
	}{
		"unchanged":                   {from: "2Gi", to: "2Gi", request: "2Gi"},
		"unchanged, volume is larger": {from: "1Gi", to: "1Gi", request: "1Gi"},
		"raised":                      {from: "2Gi", to: "3Gi", request: "2Gi", want: "enlarge 3Gi"},
		"raised, PVC asks for more":   {from: "2Gi", to: "3Gi", request: "5Gi"},

		"lowered":                 {from: "9Gi", to: "3Gi", request: "9Gi", want: "lower the request of 3Gi"},
		"lowered, PVC was edited": {from: "9Gi", to: "3Gi", request: "5Gi"},
		"lowered, PVC is smaller": {from: "9Gi", to: "3Gi", request: "2Gi", want: "enlarge 3Gi"},
		"lowered to capacity":     {from: "9Gi", to: "2Gi", request: "9Gi"},
		"lowered below capacity":  {from: "9Gi", to: "1Gi", request: "9Gi", wantErr: "ask for at least 2Gi"},

		"pending, unchanged": {from: "2Gi", to: "2Gi", request: "2Gi", pending: true},
		"pending, raised":    {from: "2Gi", to: "3Gi", request: "2Gi", pending: true, wantErr: neverBound},
		"pending, lowered":   {from: "9Gi", to: "3Gi", request: "9Gi", pending: true, wantErr: neverBound},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			old := parseYAML[Fields](t, statefulSetYAML, tc.from)
			desired := parseYAML[Fields](t, statefulSetYAML, tc.to)
			status := "{phase: Bound, capacity: {storage: 2Gi}}"
			if tc.pending {
				status = "{phase: Pending}"
			}
			pvc := parseYAML[PVCFields](t, pvcYAML, tc.request, status)

			resizes, err := PlanResizes(ownerUID, old, desired, []PVCFields{pvc})

			if tc.wantErr != "" {
				expect.Contains(t, "error", fmt.Sprint(err), tc.wantErr)
				return
			}
			expect.ErrorIs(t, "PlanResizes", err, nil)
			var changes []string
			for _, resize := range resizes {
				if resize.LeftOut == "" {
					changes = append(changes, resize.Verb+" "+resize.Size.String())
				}
			}
			expect.Equal(t, "changes", strings.Join(changes, ", "), tc.want)
		})
	}
}

// A matching name does not prove that a PVC belongs to the StatefulSet. Others must not be resized.
func TestWhichPVCsAreResized(t *testing.T) {
	const statefulSetYAML = `
metadata: {name: db}
spec:
  replicas: 2
  ordinals: {start: 5}
  selector: {matchLabels: {app: db}}
  volumeClaimTemplates: [{metadata: {name: data}, spec: {resources: {requests: {storage: %s}}}}]`
	old := parseYAML[Fields](t, statefulSetYAML, "3Gi")
	desired := parseYAML[Fields](t, statefulSetYAML, "2Gi")

	const pending = "status: {phase: Pending}"
	controlledBy := func(owner string) string {
		return "name: data-db-5, ownerReferences: [{controller: true, " + owner + "}]"
	}
	tests := map[string]struct {
		metadata, fields string // of a PVC without a request, which is therefore too small
		want             string // a part of the result of describePlan
	}{
		// The replicas are 5 and 6. PVCs may have been created in advance for 100 more.
		"first ordinal":          {metadata: "name: data-db-5", want: resized},
		"last plausible ordinal": {metadata: "name: data-db-106", want: resized},
		"too high":               {metadata: "name: data-db-107", want: "far from"},
		"too low, but labelled":  {metadata: "name: data-db-4, labels: {app: db}", want: resized},
		"too low, so its capacity is no error": {
			metadata: "name: data-db-4", fields: "status: {capacity: {storage: 9Gi}}", want: ignored,
		},

		"leading zero":        {metadata: "name: data-db-05", want: ignored},
		"another StatefulSet": {metadata: "name: data-db-copy-5", want: ignored},
		"only a number":       {metadata: `name: "5"`, want: ignored},
		"being deleted":       {metadata: `name: data-db-5, deletionTimestamp: "2020-01-01T00:00:00Z"`, want: ignored},

		"pending":               {metadata: "name: data-db-6", fields: pending, want: "its size cannot change"},
		"pending and unused":    {metadata: "name: data-db-7", fields: pending, want: "no replica needs it"},
		"pending with a volume": {metadata: "name: data-db-5", fields: pending + ", spec: {volumeName: v}", want: resized},

		"owned by the StatefulSet": {metadata: controlledBy("kind: StatefulSet, name: db"), want: resized},
		"owned by its Pod":         {metadata: controlledBy("kind: Pod, name: db-5"), want: resized},
		"owned by the same owner":  {metadata: controlledBy("kind: Site, uid: " + ownerUID), want: resized},
		"owned by another Pod":     {metadata: controlledBy("kind: Pod, name: db"), want: "by Pod db"},
		"owned by another StatefulSet, so being pending is no error": {
			metadata: controlledBy("kind: StatefulSet, name: db-5"), fields: pending, want: "by StatefulSet db-5",
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			var unrelated PVCFields
			pvc := parseYAML[PVCFields](t, "{metadata: {%s}, %s}", tc.metadata, tc.fields)

			resizes, err := PlanResizes(ownerUID, old, desired, []PVCFields{unrelated, pvc})

			expect.Contains(t, "plan for the PVC", describePlan(resizes, err), tc.want)
		})
	}
}

const resized, ignored = "resized", "ignored"

// describePlan says what the result of PlanResizes means for a single PVC.
func describePlan(resizes []Resize, err error) string {
	switch {
	case err != nil:
		return "error: " + err.Error()
	case len(resizes) == 0:
		return ignored
	case resizes[0].LeftOut != "":
		return "left out: " + resizes[0].LeftOut
	}
	return resized
}
