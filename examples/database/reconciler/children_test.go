// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reconciler

import (
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/diff"
	"sigs.k8s.io/yaml"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
)

// shop returns a Database that asks for every kind of child, including the autoscaler.
func shop() *Database {
	return &Database{
		Namespace: "a",
		Name:      "shop",
		Spec: Spec{
			Image:        "shop:1",
			Storage:      resource.MustParse("1Gi"),
			StorageClass: new("fast"),
			Replicas:     2,
			MaxReplicas:  5,
		},
	}
}

// The simulated cluster runs no containers, so it would accept children that do not fit together,
// such as a Service with the wrong port. This test compares them with a manifest instead.
func TestChildrenAreThoseOfTheManifest(t *testing.T) {
	db := shop()
	text, err := os.ReadFile("testdata/children.yaml")
	must(t, err)

	type all struct {
		Claim       *corev1.PersistentVolumeClaim
		Service     *corev1.Service
		Server      *appsv1.StatefulSet
		Migration   *batchv1.Job
		Account     *corev1.ServiceAccount
		Binding     *rbacv1.ClusterRoleBinding
		Application *appsv1.Deployment
		Autoscaler  *autoscalingv2.HorizontalPodAutoscaler
	}
	var want all
	must(t, yaml.UnmarshalStrict(text, &want))

	got := all{
		Claim:       backupClaim(db),
		Service:     service(db),
		Server:      server(db),
		Migration:   migration(db),
		Account:     account(db),
		Binding:     binding(db),
		Application: application(db),
		Autoscaler:  autoscaler(db),
	}
	if !equality.Semantic.DeepEqual(got, want) {
		t.Error(diff.Diff(want, got))
	}

	// The password is random, so it cannot be in the manifest.
	first := password(db).StringData["password"]
	second := password(db).StringData["password"]
	wantEqual(t, "two passwords are the same", first == second, false)
}

// reconciled returns a fake cluster that starts with the objects, and in which shop has been
// reconciled once for each stage of its children.
func reconciled(t *testing.T, objects ...client.Object) client.Client {
	scheme, err := NewScheme()
	must(t, err)
	c := fake.NewClientBuilder().
		WithScheme(scheme).
		WithServerBehaviour(fake.Identity).
		WithReturnManagedFields().
		WithStatusSubresource(shop()).
		WithObjects(objects...).
		Build()
	req := ctrl.Request{NamespacedName: client.ObjectKeyFromObject(shop())}

	for range 3 {
		_, err := (&Reconciler{c}).Reconcile(t.Context(), req)
		must(t, err)

		// The fake client runs no controllers, so mark the children that exist as ready.
		for obj, status := range map[client.Object]string{
			backupClaim(shop()): `{"phase":"Bound"}`,
			server(shop()): `{"observedGeneration":1,"replicas":1,` +
				`"readyReplicas":1,"availableReplicas":1,"updatedReplicas":1}`,
			migration(shop()): `{"conditions":[{"type":"Complete","status":"True"}]}`,
		} {
			patch := client.RawPatch(types.MergePatchType, []byte(`{"status":`+status+`}`))
			must(t, client.IgnoreNotFound(c.Status().Patch(t.Context(), obj, patch)))
		}
	}
	return c
}

func TestWhichChildrenADatabaseGets(t *testing.T) {
	fixed := shop()
	fixed.Spec.MaxReplicas = fixed.Spec.Replicas
	fixed.Annotations = map[string]string{PausedAnnotation: "false"} // only "true" pauses

	paused := shop()
	paused.Annotations = map[string]string{PausedAnnotation: "true"}

	const always = "Service ServiceAccount ClusterRoleBinding Deployment"
	for name, c := range map[string]struct {
		cluster client.Client
		want    string // the kinds of the children that exist
	}{
		"a range of replicas": {reconciled(t, shop()), always + " HorizontalPodAutoscaler"},
		"a fixed number":      {reconciled(t, fixed), always},
		"paused":              {reconciled(t, paused), ""},
		"deleted":             {reconciled(t), ""},
	} {
		var got []string
		for _, child := range []client.Object{
			service(shop()),
			account(shop()),
			binding(shop()),
			application(shop()),
			autoscaler(shop()),
		} {
			err := c.cluster.Get(t.Context(), client.ObjectKeyFromObject(child), child)
			must(t, client.IgnoreNotFound(err))
			if err == nil {
				got = append(got, reflect.TypeOf(child).Elem().Name())
			}
		}

		wantEqual(t, name, strings.Join(got, " "), c.want)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}
