// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake

import (
	"slices"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The kinds with each property, according to k8s.io/api and the strategies in pkg/registry of
// Kubernetes.
var (
	admissionKinds = strings.Fields(`
		MutatingAdmissionPolicy MutatingAdmissionPolicyBinding MutatingWebhookConfiguration
		ValidatingAdmissionPolicy ValidatingAdmissionPolicyBinding ValidatingWebhookConfiguration`)

	clusterScopedKinds = slices.Concat(admissionKinds, strings.Fields(`
		CertificateSigningRequest ClusterRole ClusterRoleBinding ClusterTrustBundle ComponentStatus
		CSIDriver DeviceClass FlowSchema IngressClass IPAddress Namespace Node PersistentVolume
		PriorityClass PriorityLevelConfiguration ResourceSlice RuntimeClass ServiceCIDR StorageClass
		StorageVersionMigration VolumeAttachment VolumeAttributesClass`))

	kindsWithGeneration = slices.Concat(admissionKinds, strings.Fields(`
		ClusterTrustBundle CronJob DaemonSet Deployment DeviceClass EndpointSlice FlowSchema
		HorizontalPodAutoscaler Ingress IngressClass Job NetworkPolicy Pod PodCertificateRequest
		PodDisruptionBudget PodTemplate PriorityClass PriorityLevelConfiguration ReplicaSet
		ReplicationController ResourceSlice StatefulSet`))

	kindsThatNeedAVersion = slices.Concat(admissionKinds, strings.Fields(`
		ClusterTrustBundle ComponentStatus CSIDriver Lease PodCertificateRequest PodDisruptionBudget
		RuntimeClass StorageVersionMigration VolumeAttachment`))

	kindsThatUpdateCreates = strings.Fields(`
		ClusterRole ClusterRoleBinding Endpoints Event Lease LimitRange Role RoleBinding
		RuntimeClass Service`)
)

// incompleteKinds are skipped, because the fake client lacks one of their properties.
var incompleteKinds = strings.Fields(`CSINode CSIStorageCapacity DeviceTaintRule`)

// The fake client treats each stable built-in kind as the API server does, even without its Go
// type.
func TestPropertiesOfBuiltinKinds(t *testing.T) {
	for gvk, goType := range scheme.Scheme.AllKnownTypes() {
		_, hasMetadata := goType.FieldByName("ObjectMeta")
		if !hasMetadata || !scheme.Scheme.Recognizes(apiutil.ListKind(gvk)) {
			continue // not a kind that is stored
		}
		if gvk.Version != "v1" || slices.Contains(incompleteKinds, gvk.Kind) {
			continue
		}

		_, hasStatusField := goType.FieldByName("Status")
		want := kindProperties{
			statusSubresource:  hasStatusField,
			clusterScoped:      slices.Contains(clusterScopedKinds, gvk.Kind),
			generation:         slices.Contains(kindsWithGeneration, gvk.Kind),
			updateNeedsVersion: slices.Contains(kindsThatNeedAVersion, gvk.Kind),
			updateCreates:      slices.Contains(kindsThatUpdateCreates, gvk.Kind),
		}
		kind := gvk.GroupVersion().String() + " " + gvk.Kind
		expect.Equal(t, kind, probeProperties(t, kind), want)
	}
}

type kindProperties struct {
	statusSubresource, clusterScoped, generation bool
	updateNeedsVersion, updateCreates            bool
}

// probeProperties finds out how the fake client treats a kind by writing objects of it.
func probeProperties(t *testing.T, kind string) kindProperties {
	c := NewClientBuilder().WithScheme(runtime.NewScheme()).WithServerBehaviour(Generations).Build()
	obj := emptyManifest(kind) // has a namespace, but no resourceVersion
	must(t, c.Create(t.Context(), obj))

	statusErr := c.Status().Update(t.Context(), obj)
	withoutVersionErr := c.Update(t.Context(), emptyManifest(kind))
	absentErr := c.Update(t.Context(), manifest(kind, "metadata: {name: new}"))

	return kindProperties{
		statusSubresource:  statusErr == nil,
		clusterScoped:      obj.GetNamespace() == "",
		generation:         obj.GetGeneration() == 1,
		updateNeedsVersion: apierrors.IsInvalid(withoutVersionErr),
		updateCreates:      absentErr == nil,
	}
}
