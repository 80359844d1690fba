// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"fmt"
	"net/http"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The tests of claims use a StatefulSet named "db" with the claim template "data". No controller
// runs for it, so they make its claims as Kubernetes would.

var brokerSet = childSet(&corev1.SecretList{}, &corev1.PersistentVolumeClaimList{}, &appsv1.StatefulSetList{})

func brokerIn(namespace string, replicas int32, image string) *appsv1.StatefulSet {
	labels := map[string]string{"app": "db"}
	broker := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "db"}}
	broker.Spec.Replicas, broker.Spec.Selector = &replicas, &metav1.LabelSelector{MatchLabels: labels}
	broker.Spec.Template.Labels = labels
	broker.Spec.Template.Spec.Containers = []corev1.Container{{Name: "db", Image: image}}
	broker.Spec.VolumeClaimTemplates = []corev1.PersistentVolumeClaim{{ObjectMeta: metav1.ObjectMeta{Name: "data"}, Spec: pvcSpec("1Gi")}}
	return broker
}

func (f *fixture) broker(replicas int32, image string) *appsv1.StatefulSet {
	return brokerIn(f.ns, replicas, image)
}

func withClaimSize(broker *appsv1.StatefulSet, size string) *appsv1.StatefulSet {
	broker.Spec.VolumeClaimTemplates[0].Spec.Resources.Requests["storage"] = resource.MustParse(size)
	return broker
}

// claim builds the PVC that the StatefulSet makes for a member.
func (f *fixture) claim(ordinal int) *corev1.PersistentVolumeClaim {
	claim := f.volume(fmt.Sprint("data-db-", ordinal))
	claim.Labels = map[string]string{"app": "db"}
	return claim
}

// claimFromSnapshot builds a member's PVC as a person restores it.
func (f *fixture) claimFromSnapshot(ordinal int) *corev1.PersistentVolumeClaim {
	claim := f.claim(ordinal)
	claim.Spec.DataSource = &corev1.TypedLocalObjectReference{
		APIGroup: new("snapshot.storage.k8s.io"), Kind: "VolumeSnapshot", Name: "monday",
	}
	return claim
}

func (f *fixture) reconcileBroker(children ...client.Object) error {
	f.Helper()
	return f.reconcileSet(liveClient, brokerSet, children...)
}

// withPassword returns the children of a broker whose data needs its password.
func (f *fixture) withPassword(broker client.Object) []client.Object {
	return []client.Object{retained(f.password("login")), broker}
}

// runBroker leaves a StatefulSet with three members, their claims and a password.
func (f *fixture) runBroker() {
	f.Helper()
	f.must(f.reconcileBroker(f.withPassword(f.broker(3, "db:1"))...))
	for ordinal := range 3 {
		f.create(f.claim(ordinal))
	}
}

// succeedSite deletes the Site and its StatefulSet, if it has one, and creates a younger Site.
func (f *fixture) succeedSite() {
	f.Helper()
	f.must(client.IgnoreNotFound(liveClient.Delete(f.Context(), f.broker(0, ""))))
	time.Sleep(1100 * time.Millisecond) // creation times have whole seconds
	f.recreateSite()
}

func (f *fixture) wantBroker(replicas int32, image string) {
	f.Helper()
	spec := f.getStatefulSet().Spec
	expect.Equal(f.T, "replicas", *spec.Replicas, replicas)
	expect.Equal(f.T, "image", spec.Template.Spec.Containers[0].Image, image)
}

// clientWithoutList returns the client of an operator that may do anything but list a resource.
func (f *fixture) clientWithoutList(resource string) client.Client {
	f.Helper()
	var rules []rbacv1.PolicyRule
	for _, name := range []string{"secrets", "persistentvolumeclaims", "statefulsets", "sites", "sites/status"} {
		verbs := []string{"*"}
		if name == resource {
			verbs = []string{"get", "create", "patch"}
		}
		rules = append(rules, rbacv1.PolicyRule{APIGroups: []string{"*"}, Resources: []string{name}, Verbs: verbs})
	}

	c := f.newClient(f.configWithRole(rules...))
	f.waitUntil("the role is in effect", func() error { return c.Get(f.Context(), client.ObjectKeyFromObject(f.site), &Site{}) })
	return c
}

func isForClaims(r *http.Request) bool {
	return strings.Contains(r.URL.Path, "/persistentvolumeclaims")
}
