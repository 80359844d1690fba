// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"sync"
	"testing"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// installPools installs the CRD that is generated from the kubebuilder markers under test.
var installPools = sync.OnceValue(func() error {
	crds := envtest.CRDInstallOptions{
		Paths:   []string{"../../../examples/guides/markers"},
		MaxTime: harness.Timeout,
	}
	_, err := envtest.InstallCRDs(env.Config, crds)
	return err
})

// newPool returns an object of the kind that has the markers of docs/api-types.md.
func newPool(t *testing.T, ttl string) *unstructured.Unstructured {
	harness.Must(t, installPools())
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "web.example.com/v1",
		"kind":       "Pool",
		"metadata":   map[string]any{"namespace": "default", "generateName": "pool-"},
		"spec":       map[string]any{"ttl": ttl},
	}}
}

// The server accepts only positive durations that Go can parse, so the operator can decode them.
func TestGuideDurationMarker(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		name, ttl string
		accepted  bool
	}{
		{name: "hours", ttl: "168h", accepted: true},
		{name: "as Go writes it", ttl: "1h30m0s", accepted: true},
		{name: "days", ttl: "7d"},
		{name: "no unit", ttl: "7"},
		{name: "empty", ttl: ""},
		{name: "negative", ttl: "-1h"},
		{name: "too long for Go", ttl: "9999999h"},
	} {
		t.Run(row.name, func(t *testing.T) {
			err := c.Create(t.Context(), newPool(t, row.ttl), client.DryRunAll)

			if row.accepted {
				harness.Must(t, err)
			} else {
				harness.Must(t, checkErrorContains(err, "must be a positive duration"))
			}
		})
	}
}

// The optional field spec.bucket cannot be changed, added or removed after the creation.
func TestGuideImmutableOptionalField(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		name    string
		bucket  string // at the creation; unset if empty
		patch   string
		wantErr string // empty if the patch is accepted
	}{
		{name: "changed", bucket: "a", patch: `{"spec":{"bucket":"b"}}`, wantErr: "self == oldSelf"},
		{name: "removed", bucket: "a", patch: `{"spec":{"bucket":null}}`, wantErr: "cannot be added or removed"},
		{name: "removed with the spec", bucket: "a", patch: `{"spec":null}`, wantErr: "spec: Required"},
		{name: "added", patch: `{"spec":{"bucket":"b"}}`, wantErr: "cannot be added or removed"},
		{name: "kept", bucket: "a", patch: `{"spec":{"replicas":2}}`},
		{name: "never set", patch: `{"spec":{"replicas":2}}`},
	} {
		t.Run(row.name, func(t *testing.T) {
			pool := newPool(t, "1h")
			if row.bucket != "" {
				harness.Must(t, unstructured.SetNestedField(pool.Object, row.bucket, "spec", "bucket"))
			}
			create(t, pool)

			err := c.Patch(t.Context(), pool, client.RawPatch(types.MergePatchType, []byte(row.patch)))

			if row.wantErr == "" {
				harness.Must(t, err)
			} else {
				harness.Must(t, checkErrorContains(err, row.wantErr))
			}
		})
	}
}

// The scale subresource writes spec.replicas, and shows the replicas and the selector of the
// status.
func TestGuideScaleMarker(t *testing.T) {
	t.Parallel()
	pool := newPool(t, "1h")
	create(t, pool)
	status := []byte(`{"status":{"replicas":1,"selector":"pool=a"}}`)
	harness.Must(t, c.Status().Patch(t.Context(), pool, client.RawPatch(types.MergePatchType, status)))

	// Send the request of kubectl scale.
	var scale autoscalingv1.Scale
	path := "/apis/web.example.com/v1/namespaces/default/pools/" + pool.GetName() + "/scale"
	request := kube.AutoscalingV1().RESTClient().Patch(types.MergePatchType).AbsPath(path)
	harness.Must(t, request.Body([]byte(`{"spec":{"replicas":3}}`)).Do(t.Context()).Into(&scale))

	wantStatus := autoscalingv1.ScaleStatus{Replicas: 1, Selector: "pool=a"}
	expect.Equal(t, "status that an autoscaler sees", scale.Status, wantStatus)
	harness.Must(t, reload(t, pool))
	replicas, _, _ := unstructured.NestedInt64(pool.Object, "spec", "replicas")
	expect.Equal(t, "spec.replicas", replicas, 3)
}
