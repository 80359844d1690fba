// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// newQuota returns a quota that limits one resource.
func newQuota(ns string, name corev1.ResourceName, limit string) *corev1.ResourceQuota {
	return &corev1.ResourceQuota{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "quota"},
		Spec:       corev1.ResourceQuotaSpec{Hard: corev1.ResourceList{name: resource.MustParse(limit)}},
	}
}

// awaitQuotaUsage waits until a quota with one resource reports this usage.
func awaitQuotaUsage(t *testing.T, c client.Client, quota *corev1.ResourceQuota, want string) {
	t.Helper()
	eventually(t, "the quota reports its usage", func() error {
		if err := c.Get(t.Context(), client.ObjectKeyFromObject(quota), quota); err != nil {
			return err
		}
		for _, used := range quota.Status.Used {
			if used.String() == want {
				return nil
			}
		}
		return fmt.Errorf("got %v, want %s", quota.Status.Used, want)
	})
}

// A Deployment reports that a quota rejects its pods, and gets them all when the quota is raised.
func TestQuotaLimitsADeployment(t *testing.T) {
	t.Parallel()
	ns := namespace(t)
	quota := newQuota(ns, "pods", "2")
	create(t, quota)
	awaitQuotaUsage(t, c, quota, "0")

	web := deployment(ns, "web", 4)
	create(t, web)
	awaitObject(t, web, "a condition names the quota", func() bool {
		return strings.Contains(fmt.Sprint(web.Status.Conditions), "exceeded quota")
	})

	patch(t, quota, func() { quota.Spec.Hard["pods"] = resource.MustParse("4") })
	available(t, web)
	awaitQuotaUsage(t, c, quota, "4")
}

const gadgetCRD = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: gadgets.quota.example.com}
spec:
  group: quota.example.com
  scope: Namespaced
  names: {kind: Gadget, plural: gadgets}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]`

// oneUnitOf maps a resource of a quota to the manifest of an object that uses one unit of it.
var oneUnitOf = map[corev1.ResourceName]string{
	"secrets":                          `{apiVersion: v1, kind: Secret}`,
	"count/leases.coordination.k8s.io": `{apiVersion: coordination.k8s.io/v1, kind: Lease}`,
	"count/gadgets.quota.example.com":  `{apiVersion: quota.example.com/v1, kind: Gadget}`,

	"requests.cpu": `{apiVersion: v1, kind: Pod,
		spec: {containers: [{name: a, image: a, resources: {requests: {cpu: 1}}}]}}`,

	"services.nodeports": `{apiVersion: v1, kind: Service,
		spec: {type: NodePort, ports: [{port: 80}]}}`,

	"requests.storage": `{apiVersion: v1, kind: PersistentVolumeClaim,
		spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1}}}}`,

	"gpu.deviceclass.resource.k8s.io/devices": `{apiVersion: resource.k8s.io/v1, kind: ResourceClaim,
		spec: {devices: {requests: [{name: a, exactly: {deviceClassName: gpu}}]}}}`,
}

// A quota of one unit counts an existing object, rejects a second one, and is free again after the
// first is deleted.
func TestQuotaCountsRejectsAndFrees(t *testing.T) {
	t.Parallel()
	harness.Must(t, client.IgnoreAlreadyExists(c.Create(t.Context(), objectFromYAML(t, gadgetCRD))))

	for name, manifest := range oneUnitOf {
		t.Run(string(name), func(t *testing.T) {
			t.Parallel()
			ns := namespace(t)
			first := objectFromYAML(t, manifest)
			first.SetNamespace(ns)
			first.SetGenerateName("a-")
			second := first.DeepCopy()
			eventually(t, "the kind is served", func() error { return c.Create(t.Context(), first) })

			quota := newQuota(ns, name, "1")
			create(t, quota)
			awaitQuotaUsage(t, c, quota, "1")

			// The admission plugin reads the quota from a cache, so it can lag.
			eventually(t, "a second object is rejected", func() error {
				err := c.Create(t.Context(), second.DeepCopy(), client.DryRunAll)
				if !apierrors.IsForbidden(err) {
					return fmt.Errorf("got error %v, want Forbidden", err)
				}
				return checkErrorContains(err, "exceeded quota")
			})

			harness.Must(t, c.Delete(t.Context(), first))
			awaitQuotaUsage(t, c, quota, "0")
		})
	}
}
