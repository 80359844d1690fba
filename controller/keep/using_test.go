// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// tenant has a Site, and the Secrets "a" and "b".
type tenant struct {
	client.WithWatch
	t       *testing.T
	site    *Site
	cleaned []string // the content of the Secret in each clean-up
}

func newTenant(t *testing.T) *tenant {
	c, site := newSite()
	for _, name := range []string{"a", "b"} {
		must(t, c.Create(t.Context(), &corev1.Secret{ObjectMeta: named(name), Data: map[string][]byte{"token": []byte(name)}}))
	}
	return &tenant{WithWatch: c, t: t, site: site}
}

// use is a reconcile of a site that names a Secret.
func (n *tenant) use(ctx context.Context, c client.Client, site *Site, name string) error {
	if err := n.Get(ctx, client.ObjectKeyFromObject(site), site); err != nil {
		return client.IgnoreNotFound(err)
	}
	secret := &corev1.Secret{ObjectMeta: named(name)}
	done, err := keep.FinalizerUsing(ctx, c, site, "example.com/dns", secret, func() error {
		n.cleaned = append(n.cleaned, string(secret.Data["token"]))
		return nil
	})
	if done != (err != nil || site.DeletionTimestamp != nil) {
		return fmt.Errorf("done is %t with the error %v", done, err)
	}
	return err
}

// wantHeld checks which Secrets have finalizers. A name stands once for each.
func (n *tenant) wantHeld(t *testing.T, want ...string) {
	t.Helper()
	var all corev1.SecretList
	must(t, n.List(t.Context(), &all))
	var got []string
	for _, secret := range all.Items {
		for _, finalizer := range secret.Finalizers {
			got = append(got, secret.Name)
			if wrong := validation.IsQualifiedName(finalizer); len(wrong) > 0 {
				t.Errorf("%s: %s", finalizer, wrong)
			}
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("held are %q, want %q", got, want)
	}
}

func (n *tenant) wantGone(t *testing.T, cleaned ...string) {
	t.Helper()
	n.wantHeld(t)
	err := n.Get(t.Context(), client.ObjectKeyFromObject(n.site), &Site{})
	if !apierrors.IsNotFound(err) || !slices.Equal(slices.Compact(n.cleaned), cleaned) {
		t.Errorf("the site has %v after clean-ups with %q, want %q", err, n.cleaned, cleaned)
	}
}

func wantMissing(t *testing.T, err error, condition string) {
	t.Helper()
	if got, reason, _ := keep.StateOf(err); got != condition || reason != "SecretMissing" {
		t.Errorf("got %s for %s: %v", got, reason, err)
	}
}

func TestUsedObjectNeverExists(t *testing.T) {
	for name, condition := range map[string]string{"typo": "Reconciling", "": "Stalled", "other/a": "Stalled"} {
		ctx, n := t.Context(), newTenant(t)
		wantMissing(t, n.use(ctx, n, n.site, name), condition)
		must(t, n.Delete(ctx, n.site))
		must(t, n.use(ctx, n, n.site, name))
		n.wantGone(t)
	}
}

func TestAnotherObjectIsUsed(t *testing.T) {
	ctx, n := t.Context(), newTenant(t)
	must(t, n.use(ctx, n, n.site, "a"))
	n.wantHeld(t, "a")
	must(t, n.use(ctx, n, n.site, "b"))
	n.wantHeld(t, "b")
	wantMissing(t, n.use(ctx, n, n.site, "typo"), "Reconciling")
	n.wantHeld(t, "b")
	must(t, n.Delete(ctx, n.site))
	must(t, n.use(ctx, n, n.site, "typo"))
	n.wantGone(t, "b")
}

func TestUsedObjectIsShared(t *testing.T) {
	ctx, n := t.Context(), newTenant(t)
	long := strings.Repeat("x.", 100)
	second, third, late := &Site{ObjectMeta: named(long + "a")}, &Site{ObjectMeta: named(long + "b")}, &Site{ObjectMeta: named("late")}
	for _, site := range []*Site{second, third} {
		must(t, n.Create(ctx, site))
		must(t, n.use(ctx, n, site, "a"))
	}
	n.wantHeld(t, "a", "a")
	must(t, errors.Join(n.Delete(ctx, &corev1.Secret{ObjectMeta: named("a")}), n.Delete(ctx, second), n.Create(ctx, late)))
	must(t, errors.Join(n.use(ctx, n, second, "a"), n.use(ctx, n, third, "a")))
	wantMissing(t, n.use(ctx, n, late, "a"), "Reconciling")
	n.wantHeld(t, "a")
}

// TestUsingSurvivesAFailedWrite fails each write in turn, before it is stored and after.
func TestUsingSurvivesAFailedWrite(t *testing.T) {
	const writes = 6
	for i := range 2 * writes {
		ctx, n, sent := t.Context(), newTenant(t), 0
		failing := interceptor.NewClient(n.WithWatch, interceptor.Funcs{
			Patch: func(ctx context.Context, c client.WithWatch, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
				if !slices.Contains(opts, client.PatchOption(client.DryRunAll)) {
					sent++
				}
				if sent != i/2+1 || len(opts) > 0 {
					return c.Patch(ctx, obj, patch, opts...)
				}
				if i%2 == 1 {
					must(t, c.Patch(ctx, obj.DeepCopyObject().(client.Object), patch))
				}
				return errors.New("timeout")
			},
		})
		failures := 0
		twice := func(name string) {
			if n.use(ctx, failing, n.site, name) != nil {
				failures++
				must(t, n.use(ctx, failing, n.site, name))
			}
		}
		twice("a")
		twice("b")
		must(t, errors.Join(n.Delete(ctx, &corev1.Secret{ObjectMeta: named("b")}), n.Delete(ctx, n.site)))
		twice("b")
		n.wantGone(t, "b")
		if failures != 1 {
			t.Errorf("case %d had %d failures", i, failures)
		}
	}
}

func TestSaveStatus(t *testing.T) {
	ctx := t.Context()
	c, site := newSite()
	for _, want := range []int{3, 0} {
		site.Status.Available = want
		must(t, keep.SaveStatus(ctx, c, site))
		var stored Site
		must(t, c.Get(ctx, client.ObjectKeyFromObject(site), &stored))
		if stored.Status.Available != want || len(stored.Status.Conditions) > 0 {
			t.Errorf("stored is %+v, want %d", stored.Status, want)
		}
	}
	must(t, c.Delete(ctx, site))
	if err := keep.SaveStatus(ctx, c, site); !apierrors.IsNotFound(err) {
		t.Errorf("an object that is gone has %v", err)
	}
	for _, bad := range []*Site{nil, {}} {
		if err := keep.SaveStatus(ctx, c, bad); err == nil {
			t.Errorf("%v is accepted", bad)
		}
	}
}

func TestOneFinalizerNameHoldsOneObjectInEachNamespace(t *testing.T) {
	withRig(t, "in one reconcile", func(r *rig) {
		r.put(teamPVC())
		for _, name := range []string{"a", "b", "going"} {
			r.put(pvcOf("default", name, "1Gi"))
		}
		r.edit(pvcOf("default", "going", "1Gi"), otherFinalizer)
		r.remove(pvcOf("default", "going", "1Gi"))
		r.must(r.status(func(ctx context.Context) error {
			use := func(namespace, name string) error {
				return onlyError(keep.FinalizerUsing(ctx, r, r.site, "example.com/a", pvcOf(namespace, name, "1Gi"), func() error { return nil }))
			}
			r.must(errors.Join(use("team", "data"), use("default", "a"), use("default", "a")))
			for name, want := range map[string]string{"b": "for a and for b", "going": "being deleted", "c": "not exist", "": "is empty"} {
				wantError(r.t, use("default", name), want)
			}
			return nil
		}))
		if len(r.load(teamPVC()).GetFinalizers()) != 1 {
			r.t.Error("the object in the other namespace is not held")
		}
	})
}

// A real client rejects such a name, and that error would hold up the deletion for ever.
func TestInvalidNameIsNeverRead(t *testing.T) {
	for _, name := range []string{"", "other/a"} {
		withRig(t, name, func(r *rig) {
			r.deleteSite()

			for range 2 {
				r.must(onlyError(keep.FinalizerUsing(r.ctx, r, r.site, "example.com/children", page(name), func() error { return errTimeout })))
			}

			expect.Equal(r.t, "requests", r.sent, []string{"list", "patch"})
		})
	}
}
