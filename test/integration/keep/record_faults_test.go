// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The record of an owner's data must get along with the program, its CRD and other tools.

func TestRebuiltStatusKeepsTheTimeOfTheRecord(t *testing.T) {
	f := newFixture(t)
	reconcile := func() error {
		f.reload(f.site)
		return f.runStatus(func(ctx context.Context, site *Site) error {
			site.Status = SiteStatus{}
			return dataSet.Apply(ctx, liveClient, site, f.database("1")...)
		})
	}
	f.must(reconcile())
	for i := range f.site.Status.Conditions {
		f.site.Status.Conditions[i].LastTransitionTime = metav1.Unix(1, 0)
	}
	f.must(liveClient.Status().Update(t.Context(), f.site))
	before := f.site.DeepCopy()

	f.must(reconcile())

	f.wantUnchanged(before)
}

// useSiteWithLimitedConditions replaces the fixture's Site with one whose CRD limits either the "types"
// or the "number" of its conditions. It returns a client for that kind.
func (f *fixture) useSiteWithLimitedConditions(limit string, config *rest.Config) client.Client {
	f.Helper()
	version, limited := schema.GroupVersion{Group: "limited.example.com", Version: limit}, runtime.NewScheme()
	limited.AddKnownTypes(version, &Site{}, &SiteList{})
	metav1.AddToGroupVersion(limited, version)
	f.must(corev1.AddToScheme(limited))
	c, err := client.New(config, client.Options{Scheme: limited, Mapper: liveClient.RESTMapper()})
	f.must(err)
	f.site = &Site{ObjectMeta: f.named("a")}
	f.must(c.Create(f.Context(), f.site), f.runStatusWith(c, doNothing))
	return c
}

// If the CRD rejects the HasData condition, the controller sends it again only with another change
// of the status, so that idle reconciles write nothing.
func TestCRDWithoutRoomForTheRecordCostsNoIdleWrite(t *testing.T) {
	for _, limit := range []string{"types", "number"} {
		t.Run(limit, func(t *testing.T) {
			f := newFixture(t)
			var writes []int // of the status, for each reconcile
			config := rest.CopyConfig(adminConfig)
			config.Wrap(func(next http.RoundTripper) http.RoundTripper {
				return observedTransport{next: next, observe: func(r *http.Request) {
					if strings.HasSuffix(r.URL.Path, "/status") && len(writes) > 0 {
						writes[len(writes)-1]++
					}
				}}
			})
			c := f.useSiteWithLimitedConditions(limit, config)
			set := childSet(unstructuredList("unknown.example.com/v1", "ClusterList"))
			reasons := []string{"First", "First", "First", "Second", "Second"}

			f.must(f.reconcileTimes(len(reasons), func(ctx context.Context) error {
				reason := reasons[len(writes)]
				writes = append(writes, 0)
				f.site = &Site{ObjectMeta: f.named("a")}
				f.must(c.Get(ctx, client.ObjectKeyFromObject(f.site), f.site))
				_, err := keep.Status(ctx, c, f.site, func(ctx context.Context, site *Site) (ctrl.Result, error) {
					return ctrl.Result{}, errors.Join(set.Apply(ctx, c, site, keep.With(f.object(unknownYAML), keep.Retain)), keep.Waiting(reason, "wait"))
				})
				return err
			})...)

			// A real change is sent twice, first with the condition HasData and then without it.
			expect.Equal(t, "writes of the status in each reconcile", writes, []int{2, 0, 0, 2, 0})
			expect.Equal(t, "reason of Ready", f.readyCondition().Reason, "Second")
		})
	}
}

func TestCRDWithoutRoomForTheRecordStillReportsAWait(t *testing.T) {
	for _, limit := range []string{"types", "number"} {
		t.Run(limit, func(t *testing.T) {
			f := newFixture(t)
			c := f.useSiteWithLimitedConditions(limit, adminConfig)
			reconcile := func() error {
				err := f.runStatusWith(c, func(ctx context.Context, site *Site) error {
					return errors.Join(dataSet.Apply(ctx, c, site, f.database("1")...), waitForPods(ctx, site))
				})
				f.site = &Site{ObjectMeta: f.named("a")}
				f.must(c.Get(t.Context(), client.ObjectKeyFromObject(f.site), f.site))
				return err
			}

			f.must(reconcile())
			expect.Equal(t, "reason of Ready", f.readyCondition().Reason, "Starting")

			settled := f.site.ResourceVersion
			f.must(reconcile())
			expect.Equal(t, "resourceVersion after one more reconcile", f.site.ResourceVersion, settled)

			f.lose(f.volume("data"))
			f.wantLost(reconcile(), "/data is missing")
			expect.Equal(t, "reason of Ready", f.readyCondition().Reason, "DataMissing")
		})
	}
}

// annotationsAfter runs one reconcile of a controller after each step, and returns whether the Site
// was annotated afterwards, as in "yes no".
func (f *fixture) annotationsAfter(c client.Client, steps ...func()) string {
	f.Helper()
	var annotated []string
	f.must(f.reconcileTimes(len(steps), func(ctx context.Context) error {
		steps[len(annotated)]()
		site := &Site{ObjectMeta: f.named("a")}
		f.reload(site)
		_, err := keep.Status(ctx, c, site, func(ctx context.Context, site *Site) (ctrl.Result, error) {
			return ctrl.Result{}, dataSet.Apply(ctx, c, site, f.database("1")...)
		})
		annotated = append(annotated, yesOrNo(site.Annotations[dataAnnotation] != ""))
		return err
	})...)
	return strings.Join(annotated, " ")
}

// The owner's annotation is written when the record changes, before the other two places. If
// somebody removes it, it is written again once for each generation, because always restoring it
// would start a fight. The count is kept in memory.
func TestRemovedAnnotationReturnsOnceForEachGeneration(t *testing.T) {
	f := newFixture(t)
	nothing := func() {}
	changeSpec := func() { f.patch(f.site, `{"spec":{"image":"web:2"}}`) }

	got := f.annotationsAfter(liveClient, nothing, f.replaceSite, f.replaceSite, nothing, changeSpec)

	expect.Equal(t, "the owner is annotated after each reconcile", got, "yes yes no no yes")

	// A restore is protected again.
	f.copySite(f.site, "a")
	f.lose(f.password("login"), f.volume("data"))
	f.wantLost(f.reconcileData(f.database("1")...), "/data is missing")
}

func TestFailedReturnOfTheAnnotationStallsNobody(t *testing.T) {
	f := newFixture(t)
	isDown := false
	c := f.clientWithHook(func(verb string, obj client.Object) error {
		if _, isOwner := obj.(*Site); isOwner && verb == "patch" && isDown {
			return errors.New("the webhook is down")
		}
		return nil
	})

	got := f.annotationsAfter(c, func() {}, func() { f.replaceSite(); isDown = true }, func() { isDown = false })

	expect.Equal(t, "the owner is annotated after each reconcile", got, "yes no yes")
}

// The generation of a Deployment rises whenever its annotations change. So the generation of a
// built-in owner is ignored when Apply decides whether to restore its annotation.
func TestAnnotationOfADeploymentStartsNoFight(t *testing.T) {
	f := newFixture(t)
	owner := deploymentFor(f.site)
	f.create(owner)
	writes := 0

	f.must(f.reconcileTimes(5, func(ctx context.Context) error {
		err := dataSet.Apply(ctx, liveClient, owner, f.database("1")...)
		if owner.Annotations[dataAnnotation] != "" {
			writes++
		}
		owner = &appsv1.Deployment{ObjectMeta: f.named(owner.Name)}
		f.patch(owner, `{"metadata":{"annotations":null}}`)
		return err
	})...)

	expect.Equal(t, "writes of the annotation", writes, 2)
}

// What this reconcile left behind would stall the next owner of that name. So Apply lists the owner
// before it creates retained data, which is of no use without its siblings.
func TestDeletedOwnerGetsNoNewData(t *testing.T) {
	for name, build := range map[string]func(*fixture) client.Object{
		"PVC":               func(f *fixture) client.Object { return retained(f.volume("data")) },
		"PVC with Recreate": func(f *fixture) client.Object { return retained(f.volume("data"), keep.Recreate) },
		"password":          func(f *fixture) client.Object { return retained(f.password("login")) },
		"StatefulSet":       func(f *fixture) client.Object { return f.broker(1, "db:1") },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			stale := f.site.DeepCopy()
			f.recreateSite()
			applies := 0

			err := brokerSet.Apply(t.Context(), f.observedClient(countApplies(&applies)), stale, build(f))

			f.wantState(err, "Reconciling/Deleting")
			expect.Equal(t, "applies", applies, 0)
		})
	}
}

func countApplies(count *int) func(*http.Request) {
	return func(r *http.Request) {
		if strings.Contains(r.Header.Get("Content-Type"), "apply-patch") {
			*count++
		}
	}
}

func TestRoleThatMayNotReadTheOwnerCreatesData(t *testing.T) {
	f := newFixture(t)
	c := f.newClient(f.configWithRole(rbacv1.PolicyRule{APIGroups: []string{""}, Resources: []string{"*"}, Verbs: []string{"*"}}))
	f.waitUntil("the role is in effect", func() error { return c.List(t.Context(), &corev1.SecretList{}, client.InNamespace(f.ns)) })

	f.must(dataSet.Apply(t.Context(), c, f.site, f.database("1")...))

	f.wantExists(f.volume("data"))
}

func TestSecretThatLacksItsInitialKeyIsNotCreated(t *testing.T) {
	for _, path := range []string{"data.pasword", "stringData.pasword", "date.password"} {
		t.Run(path, func(t *testing.T) {
			f := newFixture(t)

			err := f.applyAsGiven(keep.With(f.object(secretYAML), keep.Retain, keep.Initial(path)))

			f.wantStalled(err, "Refused", "lacks the key")
			f.wantGone(f.object(secretYAML))
		})
	}
}

func TestInitialKeyStallsNoExistingSecret(t *testing.T) {
	f := newFixture(t)
	f.mustApplyAsGiven(secretYAML, keep.Retain, keep.Initial("stringData.password"), keep.Initial("metadata.labels.team"))

	f.mustApplyAsGiven(secretYAML, keep.Retain, keep.Initial("data.password"), keep.Initial("data.token"))
}
