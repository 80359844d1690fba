// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package status_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"testing"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
)

// Report is a custom resource whose status is hard to compare.
type Report struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Status            ReportStatus `json:"status"`
}

type ReportStatus struct {
	Conditions []metav1.Condition `json:"conditions,omitempty"`
	Hosts      []string           `json:"hosts,omitempty"`
	Counts     map[string]int     `json:"counts,omitempty"`
	Replicas   *int               `json:"replicas,omitempty"`
	Phase      *hiddenText        `json:"phase,omitempty"`
	Size       resource.Quantity  `json:"size"`
	Load       float64            `json:"load"`
}

// DeepCopyObject shares the contents of the status, as code that was not generated again does.
func (r *Report) DeepCopyObject() runtime.Object {
	copied := *r
	r.DeepCopyInto(&copied.ObjectMeta)
	return &copied
}

// hiddenText shows its value only in JSON.
type hiddenText struct{ text string }

func (h *hiddenText) MarshalJSON() ([]byte, error)    { return json.Marshal(h.text) }
func (h *hiddenText) UnmarshalJSON(data []byte) error { return json.Unmarshal(data, &h.text) }

// newReadyReport returns a fake client and a Report in it, whose conditions need no further change.
func newReadyReport(t *testing.T, status ReportStatus) (client.Client, *Report) {
	scheme := runtime.NewScheme()
	scheme.AddKnownTypes(keeptest.SiteKind.GroupVersion(), &Report{})
	c := fake.NewClientBuilder().WithScheme(scheme).WithStatusSubresource(&Report{}).Build()

	report := &Report{ObjectMeta: keeptest.Named("daily")}
	keeptest.Must(t, c.Create(t.Context(), report))
	keeptest.Must(t, changeStatus(t.Context(), c, report, func(s *ReportStatus) { *s = status }))
	return c, report
}

// changeStatus calls keep.Status with work that only calls change.
func changeStatus(ctx context.Context, c client.Client, report *Report, change func(*ReportStatus)) error {
	_, err := keep.Status(ctx, c, report, func(context.Context, *Report) (reconcile.Result, error) {
		change(&report.Status)
		return reconcile.Result{}, nil
	})
	return err
}

// Status skips the write of an unchanged status. It must notice each change that shows in the JSON.
func TestEveryChangeOfTheStatusIsWritten(t *testing.T) {
	tests := map[string]struct {
		change func(*ReportStatus)
		want   string // a part of the stored JSON
	}{
		"an item of a list":        {func(s *ReportStatus) { s.Hosts[0] = "b" }, `"hosts":["b"]`},
		"an entry of a map":        {func(s *ReportStatus) { s.Counts["a"] = 2 }, `"counts":{"a":2,"b":1}`},
		"a removed entry":          {func(s *ReportStatus) { delete(s.Counts, "a") }, `"counts":{"b":1}`},
		"behind a pointer":         {func(s *ReportStatus) { *s.Replicas = 2 }, `"replicas":2`},
		"behind MarshalJSON":       {func(s *ReportStatus) { s.Phase.text = "new" }, `"phase":"new"`},
		"the format of a Quantity": {func(s *ReportStatus) { s.Size = resource.MustParse("1024") }, `"size":"1024"`},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			c, report := newReadyReport(t, ReportStatus{
				Hosts:    []string{"a"},
				Counts:   map[string]int{"a": 1, "b": 1},
				Replicas: new(1),
				Phase:    &hiddenText{"old"},
				Size:     resource.MustParse("1Ki"),
			})
			oldVersion := report.ResourceVersion

			keeptest.Must(t, changeStatus(t.Context(), c, report, tc.change))

			stored := &Report{ObjectMeta: keeptest.Named(report.Name)}
			keeptest.Reload(t, c, stored)
			storedJSON, err := json.Marshal(stored.Status)
			keeptest.Must(t, err)
			expect.Contains(t, "stored status", string(storedJSON), tc.want)
			expect.Equal(t, "the Report was written", stored.ResourceVersion != oldVersion, true)

			keeptest.Must(t, changeStatus(t.Context(), c, report, tc.change))
			expect.Equal(t, "resourceVersion after the same change again", report.ResourceVersion, stored.ResourceVersion)
		})
	}
}

// A status that cannot be encoded does not count as unchanged.
func TestStatusWithNaNIsAnError(t *testing.T) {
	c, report := newReadyReport(t, ReportStatus{})

	err := changeStatus(t.Context(), c, report, func(s *ReportStatus) { s.Load = math.NaN() })
	keeptest.WantError(t, err, "encode the status: json: unsupported value: NaN")

	report.Status.Load = math.NaN()
	err = changeStatus(t.Context(), c, report, func(*ReportStatus) { t.Error("the work has run, want an error first") })
	keeptest.WantError(t, err, "encode the status: json: unsupported value: NaN")
}

// Decoding a status would need at least one allocation for each of its values.
func TestUnchangedStatusIsNotDecoded(t *testing.T) {
	const hosts = 2000 // about 50 kB
	var status ReportStatus
	for i := range hosts {
		status.Hosts = append(status.Hosts, fmt.Sprintf("host-%05d.example.com", i))
	}
	c, report := newReadyReport(t, status)

	allocations := testing.AllocsPerRun(10, func() {
		keeptest.Must(t, changeStatus(t.Context(), c, report, func(*ReportStatus) {}))
	})

	if allocations > hosts/10 {
		t.Errorf("a call makes %.0f allocations, want at most %d", allocations, hosts/10)
	}
}
