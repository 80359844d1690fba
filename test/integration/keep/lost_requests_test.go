// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests cover the reads and the writes for the record of an owner's data.

// clientWithStalePVC imitates a stale cache, whose reads return pvc, or NotFound if that is nil.
func (f *fixture) clientWithStalePVC(pvc *corev1.PersistentVolumeClaim) client.Client {
	return f.interceptedClient(interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, obj client.Object, _ ...client.GetOption) error {
			into, isPVC := obj.(*corev1.PersistentVolumeClaim)
			switch {
			case !isPVC:
				return c.Get(ctx, key, obj)
			case pvc == nil:
				return apierrors.NewNotFound(corev1.Resource("persistentvolumeclaims"), key.Name)
			}
			pvc.DeepCopyInto(into)
			return nil
		},
	})
}

func TestLossIsConfirmedWithALiveRead(t *testing.T) {
	f := newFixture(t)
	f.must(f.reconcileData(f.database("1")...))

	err := f.reconcileSet(f.clientWithStalePVC(nil), dataSet, f.database("2")...)

	f.wantError(err, "the cache does not show it")
	f.wantConfigMaps("pods=2")
}

// A protected child can disappear during the call, so its creation checks for a loss again.
func TestChildDeletedAfterItsReadIsNotCreated(t *testing.T) {
	f := newFixture(t)
	f.must(f.reconcileData(keep.With(f.volume("data"), keep.Retain)))
	stale := f.volume("data")
	f.reload(stale)
	f.lose(f.volume("data"))

	err := f.reconcileSet(f.clientWithStalePVC(stale), dataSet, keep.With(f.volume("data"), keep.Retain), f.configMap("pods", "2"))

	f.wantLost(err, "/data is missing")
	f.wantGone(f.volume("data"))
	f.wantNoConfigMaps()
}

// While one protected child cannot be read, none is created, because the record on it might name
// the others. The remaining children are applied, even in later stages, since one of them may grant
// the access. The ConfigMap stands for a RoleBinding that allows the read.
func TestNoDataIsCreatedWhileASiblingIsUnread(t *testing.T) {
	f := newFixture(t)
	c := f.clientWithHook(func(_ string, obj client.Object) error {
		if _, isPVC := obj.(*corev1.PersistentVolumeClaim); isPVC && !f.exists(f.configMap("binding", "")) {
			return errors.New("no access yet")
		}
		return nil
	})
	apply := func() error {
		return dataSet.ApplyStages(t.Context(), c, f.site,
			stage{retained(f.password("login"))}, stage{f.configMap("binding", "x"), retained(f.volume("data"))})
	}

	f.wantError(apply(), "no access yet")
	f.wantGone(f.password("login"))
	f.wantConfigMaps("binding=x")

	f.must(apply())
}

func TestExistingChildrenAreRecordedOnce(t *testing.T) {
	for name, reconcile := range map[string]func(*fixture, client.Client, ...client.Object) error{
		"with Status": func(f *fixture, c client.Client, children ...client.Object) error {
			return f.reconcileSet(c, dataSet, children...)
		},
		"without Status": func(f *fixture, c client.Client, children ...client.Object) error {
			return dataSet.Apply(f.Context(), c, f.site, children...)
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			children := func(rules ...keep.Rule) (all []client.Object) {
				for i := range 10 {
					all = append(all, retained(f.password(fmt.Sprint("login-", i)), rules...))
				}
				return all
			}
			f.must(reconcile(f, liveClient, children(keep.Recreate)...)) // as 0.23.0 stores them
			f.must(reconcile(f, liveClient, children()...))
			expect.Equal(t, "the owner is annotated", f.site.Annotations[dataAnnotation] != "", true)

			// Neither another order, nor somebody who removes the annotation, causes a write.
			patches := 0
			reversed := children()
			slices.Reverse(reversed)
			f.must(reconcile(f, f.countingClient(&patches), reversed...))
			f.replaceSite()
			f.must(reconcile(f, f.countingClient(&patches), children()...))
			expect.Equal(t, "patches", patches, 0)
			f.wantUnchanged(f.site)

			f.lose(f.password("login-0"))
			f.wantLost(reconcile(f, liveClient, children()...), "/login-0 is missing")
		})
	}
}

func TestRecordPreservesTheStatusInMemory(t *testing.T) {
	f := newFixture(t)

	f.must(f.runStatus(func(ctx context.Context, site *Site) error {
		site.Status.Address = "here"
		return dataSet.Apply(ctx, liveClient, site, f.database("1")...)
	}))

	f.reload(f.site)
	expect.Equal(t, "address", f.site.Status.Address, "here")
}

// A parent takes an object with conditions for ready unless one of them says otherwise.
func TestRecordIsNeverTheOnlyCondition(t *testing.T) {
	f := newFixture(t)

	err := f.runStatus(func(ctx context.Context, site *Site) error {
		outdated := site.DeepCopy()
		f.must(dataSet.Apply(ctx, liveClient, site, f.database("1")...))
		return liveClient.Update(ctx, outdated)
	})

	expect.Equal(t, "a conflict", apierrors.IsConflict(err), true)
	expect.Equal(t, "HasData", f.hasDataCondition(), true)
	f.wantState(keep.Ready(f.site), "Reconciling/ChildNotReady")
}

// A policy can quote the stored password, which differs from the one that the program has generated.
func TestRefusedMarkLogsNoPassword(t *testing.T) {
	f := newFixture(t)
	stored := f.password("login")
	f.must(f.reconcileData(retained(stored, keep.Recreate)))
	password := string(stored.Data["password"])
	c := f.clientWithHook(func(verb string, obj client.Object) error {
		if secret, isSecret := obj.(*corev1.Secret); isSecret && verb == "patch" && secret.UID != "" {
			denial := fmt.Errorf("the policy denied request: %s is too weak", password)
			return apierrors.NewForbidden(corev1.Resource("secrets"), "login", denial)
		}
		return nil
	})
	ctx, readLog := recordLog(t)

	f.must(dataSet.Apply(ctx, c, f.site, retained(f.password("login"))))

	expect.Contains(t, "log", readLog(), "is too weak")
	expect.Equal(t, "the password is in the log", strings.Contains(readLog(), password), false)
}

// With UnsafeDisableDeepCopy, the owner shares its maps with the cache.
func TestRecordModifiesNoMapOfTheOwner(t *testing.T) {
	f := newFixture(t)
	cached := &unstructured.Unstructured{}
	cached.SetGroupVersionKind(siteGroupVersion.WithKind("Site"))
	f.must(liveClient.Get(t.Context(), client.ObjectKeyFromObject(f.site), cached))
	want, owner := cached.DeepCopy(), &unstructured.Unstructured{Object: cached.Object}

	f.must(dataSet.Apply(t.Context(), liveClient, owner, f.database("1")...))

	expect.Equal(t, "the cached owner", cached, want)
	f.must(liveClient.Update(t.Context(), owner))
	expect.Equal(t, "the owner is annotated", owner.GetAnnotations()[dataAnnotation] != "", true)
}

// A program may read its owner only once.
func TestStaleOwnerIsRecordedAndStaysStale(t *testing.T) {
	f := newFixture(t)
	stale := f.site.DeepCopy()
	version := stale.ResourceVersion
	f.patch(f.site, `{"metadata":{"annotations":{"team":"a"}}}`)

	f.must(dataSet.Apply(t.Context(), liveClient, stale, f.database("1")...))

	expect.Equal(t, "resourceVersion", stale.ResourceVersion, version)
	f.reload(f.site)
	expect.Equal(t, "annotations", len(f.site.Annotations), 2)
}

func TestRefusedAnnotationIsLoggedOnceAndWrittenAfterARestart(t *testing.T) {
	f := newFixture(t)
	operator := f.clientWithoutPatch()
	logCtx, readLog := recordLog(t)
	reconcileWith := func(c client.Client) func(context.Context) error {
		return func(ctx context.Context) error {
			site := &Site{ObjectMeta: f.named("a")}
			f.reload(site)
			ctx = ctrl.LoggerInto(ctx, ctrl.LoggerFrom(logCtx))
			_, err := keep.Status(ctx, c, site, func(ctx context.Context, site *Site) (ctrl.Result, error) {
				return ctrl.Result{}, dataSet.Apply(ctx, c, site, f.database("1")...)
			})
			return err
		}
	}

	f.must(f.reconcileTimes(3, reconcileWith(operator))...)
	expect.Equal(t, "hints in the log", strings.Count(readLog(), "The owner cannot be annotated"), 1)

	f.must(f.reconcileOnce(reconcileWith(liveClient)))
	f.reload(f.site)
	expect.Equal(t, "the owner is annotated", f.site.Annotations[dataAnnotation] != "", true)
}

// Programs copy an owner's annotations into pod templates, so keep removes its own from every
// manifest.
func TestRecordRestartsNoPod(t *testing.T) {
	for name, own := range map[string]string{"no other annotation": "null", "another one": `{"wherry.dev/simulate":"x"}`} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.patch(f.site, `{"metadata":{"annotations":`+own+`}}`)
			want := f.site.DeepCopy().Annotations
			set := childSet(&corev1.PersistentVolumeClaimList{}, &appsv1.DeploymentList{})
			var server *appsv1.Deployment
			apply := func() error {
				f.reload(f.site)
				server = deploymentFor(f.site)
				server.Spec.Template.Annotations = f.site.Annotations
				return f.reconcileSet(liveClient, set, retained(f.volume("data")), server)
			}
			f.must(apply(), apply())

			f.lose(f.volume("data"))
			f.giveUp(apply())
			f.must(apply(), apply())
			f.patch(f.site, `{"metadata":{"annotations":{"external.wherry.dev/Created":"x","adopt.external.wherry.dev/Created":"x"}}}`)
			f.must(apply())

			expect.Equal(t, "generation", server.Generation, 1)
			expect.Equal(t, "annotations of the pods", server.Spec.Template.Annotations, want)
		})
	}
}

// Secrets are usually not cached, so the password's own read is the only request. A call that
// retains all its children of an uncached kind prunes by the metadata that TrackReads watches, and
// sends a List only if that metadata shows a member of the set.
func TestSettledOwnerCostsOneRequest(t *testing.T) {
	type counterKey struct{}
	f := newFixture(t)
	options := withClientCache(client.CacheOptions{DisableFor: []client.Object{&corev1.Secret{}}})
	mgr := f.newObservedManager(options, func(r *http.Request) {
		if requests, found := r.Context().Value(counterKey{}).(*atomic.Int32); found {
			requests.Add(1)
		}
	})
	var last atomic.Int32
	sync := func(ctx context.Context, site *Site) (ctrl.Result, error) {
		var requests atomic.Int32
		defer func() { last.Store(requests.Load()) }()
		ctx = context.WithValue(ctx, counterKey{}, &requests)
		return ctrl.Result{RequeueAfter: pollInterval}, dataSet.Apply(ctx, mgr.GetClient(), site, f.database("1")...)
	}
	f.must(ctrl.NewControllerManagedBy(mgr).For(&Site{}).TrackReads().Complete(statusReconciler(mgr.GetClient(), sync)))
	f.start(mgr)
	f.waitUntilTrue("a reconcile has sent one request", func() bool { return last.Load() == 1 })

	// A Secret of the set is pruned all the same.
	unwanted := f.password("unwanted")
	f.must(childSet(&corev1.SecretList{}).Apply(t.Context(), liveClient, f.site, unwanted))
	f.waitUntilTrue("the Secret is pruned", func() bool { return !f.exists(unwanted) })
}
