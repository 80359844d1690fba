// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/controller/keep"
)

// tenant is a Site with a Namespace as its child, and with children inside and outside of that.
type tenant struct {
	*fixture
	set   keep.Children
	inner *fixture // for the pages in the Namespace
}

func newTenant(t *testing.T, keepGoing bool) *tenant {
	f := newFixture(t)
	f.site.Finalizers = []string{"example.com/children"}
	set := setOf(&corev1.NamespaceList{}, &corev1.ConfigMapList{})
	set.Anywhere, set.KeepGoing = true, keepGoing
	return &tenant{fixture: f, set: set, inner: &fixture{T: t, ns: f.ns + "-inner"}}
}

func (f *tenant) namespace() *corev1.Namespace {
	namespace := &corev1.Namespace{}
	namespace.Name = f.inner.ns
	return namespace
}

// badNamespace has a label that the server rejects.
func (f *tenant) badNamespace() *corev1.Namespace {
	namespace := f.namespace()
	namespace.Labels = map[string]string{"team": "not valid"}
	return namespace
}

// applyFirstSpec creates the Namespace, and one page inside and one outside of it.
func (f *tenant) applyFirstSpec() {
	f.Helper()
	f.must(f.set.Apply(f.Context(), live, f.site, f.namespace(), f.inner.configMap("old", "1"), f.configMap("old", "1")))
}

// disown makes the Namespace somebody else's.
func (f *tenant) disown() { f.patch(f.namespace(), `{"metadata":{"labels":null}}`) }

// giveAway gives the Namespace another controller. That exists, or the garbage collector would
// delete the Namespace.
func (f *tenant) giveAway() {
	f.Helper()
	controller := &corev1.Namespace{}
	controller.Name = f.ns
	f.wantExists(controller)
	f.patch(f.namespace(), fmt.Sprintf(
		`{"metadata":{"ownerReferences":[{"apiVersion":"v1","kind":"Namespace","name":%q,"uid":%q,"controller":true}]}}`, f.ns, controller.UID))
}

// terminate deletes the Namespace, which then stays because TestMain turns its controller off.
func (f *tenant) terminate() {
	f.Helper()
	f.must(live.Delete(f.Context(), f.namespace()))
	f.untilError(func() error { return live.Create(f.Context(), f.inner.configMap("probe", ""), client.DryRunAll) })
}

func (f *fixture) wantState(err error, want string) {
	f.Helper()
	if condition, reason, _ := keep.StateOf(err); condition+"/"+reason != want {
		f.Fatalf("got %s/%s for the error %v, want %s", condition, reason, err, want)
	}
}

// intercepted returns a client that calls before ahead of each Get and Patch.
func (f *fixture) intercepted(before func(verb string, obj client.Object) error) client.Client {
	base, err := client.NewWithWatch(cfg, client.Options{Scheme: scheme})
	f.must(err)
	return interceptor.NewClient(base, interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
			if err := before("get", obj); err != nil {
				return err
			}
			return c.Get(ctx, key, obj, opts...)
		},
		Patch: func(ctx context.Context, c client.WithWatch, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
			if err := before("patch", obj); err != nil {
				return err
			}
			return c.Patch(ctx, obj, patch, opts...)
		},
	})
}

// failing returns a client whose requests for a Namespace fail if they have a verb.
func (f *fixture) failing(failingVerb string) client.Client {
	return f.intercepted(func(verb string, obj client.Object) error {
		if _, isNamespace := obj.(*corev1.Namespace); isNamespace && verb == failingVerb {
			return apierrors.NewInternalError(errors.New("etcd is down"))
		}
		return nil
	})
}

// orders are the places that a Namespace can have, relative to a child inside it.
var orders = map[string]func(namespace, inside, outside client.Object) [][]client.Object{
	"first":         func(n, in, out client.Object) [][]client.Object { return [][]client.Object{{n, in, out}} },
	"later":         func(n, in, out client.Object) [][]client.Object { return [][]client.Object{{in, n, out}} },
	"earlier stage": func(n, in, out client.Object) [][]client.Object { return [][]client.Object{{n}, {in, out}} },
	"later stage":   func(n, in, out client.Object) [][]client.Object { return [][]client.Object{{in}, {n, out}} },
}

// inEachOrder runs a test for each place of the Namespace, with and without KeepGoing.
func inEachOrder(t *testing.T, name string, test func(f *tenant, order string)) {
	for order := range orders {
		for _, keepGoing := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/%s/KeepGoing=%t", name, order, keepGoing), func(t *testing.T) {
				f := newTenant(t, keepGoing)
				f.applyFirstSpec()
				test(f, order)
			})
		}
	}
}

// applySecondSpec asks for new pages in the place of the old ones.
func (f *tenant) applySecondSpec(c client.Client, order string, namespace client.Object) error {
	return f.set.ApplyStages(f.Context(), c, f.site, orders[order](namespace, f.inner.configMap("new", "2"), f.configMap("new", "2"))...)
}

func TestNothingGoesIntoANamespaceThatMayBeForeign(t *testing.T) {
	for name, test := range map[string]struct {
		prepare func(f *tenant)
		client  func(f *tenant) client.Client
		rule    keep.Rule
		want    string
	}{
		"nobody's":   {prepare: (*tenant).disown, want: "Stalled/NameTaken"},
		"controlled": {prepare: (*tenant).giveAway, rule: keep.Adopt, want: "Stalled/NameTaken"},
		"another owner's": {
			prepare: func(f *tenant) { f.patch(f.namespace(), `{"metadata":{"labels":{"wherry.dev/owner":"other"}}}`) },
			rule:    keep.Retain, want: "Stalled/NameTaken",
		},
		"hidden from the cache": {
			prepare: (*tenant).disown, want: "Stalled/NameTaken",
			client: func(f *tenant) client.Client {
				options := f.selecting(&corev1.Namespace{}, "wherry.dev/owner")
				options.Client.Cache = &client.CacheOptions{DisableFor: []client.Object{&corev1.ConfigMap{}}}
				return f.clientOf(options)
			},
		},
		"terminating":  {prepare: func(f *tenant) { f.disown(); f.terminate() }, want: "Reconciling/Retrying"},
		"invalid rule": {prepare: (*tenant).disown, rule: keep.Replace, want: "Stalled/Refused"},
		"unreadable": {
			prepare: (*tenant).disown, client: func(f *tenant) client.Client { return f.failing("get") }, want: "Reconciling/Retrying",
		},
	} {
		inEachOrder(t, name, func(f *tenant, order string) {
			test.prepare(f)
			c := live
			if test.client != nil {
				c = test.client(f)
			}

			err := f.applySecondSpec(c, order, keep.With(f.namespace(), test.rule))

			f.equal(f.inner.pages(), "old=1")
			f.wantState(err, test.want)
			f.equal(strings.Count(err.Error(), "Namespace "+f.inner.ns+":"), 1)
			if f.set.KeepGoing && !strings.HasSuffix(order, "stage") {
				f.wantError(err, "nothing in this namespace is applied or pruned")
				f.equal(f.pages(), "new=2")
			} else {
				f.equal(f.pages(), "old=1")
			}
		})
	}
}

func TestNothingGoesIntoANamespaceWhoseAdoptionIsRejected(t *testing.T) {
	f := newTenant(t, true)
	f.applyFirstSpec()
	f.disown()

	f.wantState(f.applySecondSpec(live, "first", keep.With(f.badNamespace(), keep.Adopt)), "Stalled/Refused")

	f.equal(f.inner.pages(), "old=1")
	f.equal(f.pages(), "new=2")
}

func TestKeepGoingGoesOnInTheOwnersNamespace(t *testing.T) {
	for _, order := range []string{"first", "later"} {
		for name, apply := range map[string]func(f *tenant) error{
			"rejected label": func(f *tenant) error { return f.applySecondSpec(live, order, f.badNamespace()) },
			"failed write":   func(f *tenant) error { return f.applySecondSpec(f.failing("patch"), order, f.namespace()) },
		} {
			t.Run(order+"/"+name, func(t *testing.T) {
				f := newTenant(t, true)
				f.applyFirstSpec()

				f.wantError(apply(f), "Namespace "+f.inner.ns)

				f.equal(f.inner.pages(), "new=2")
			})
		}
	}
}

func TestNamespaceIsAdoptedInAnyOrder(t *testing.T) {
	inEachOrder(t, "Adopt", func(f *tenant, order string) {
		f.disown()

		f.must(f.applySecondSpec(live, order, keep.With(f.namespace(), keep.Adopt)))

		f.equal(f.inner.pages(), "new=2")
	})
}

func TestNamespaceIsReadOnceAndAppliedInItsPlace(t *testing.T) {
	inEachOrder(t, "uncached", func(f *tenant, order string) {
		var requests []string
		c := f.intercepted(func(verb string, obj client.Object) error {
			if _, isNamespace := obj.(*corev1.Namespace); isNamespace {
				requests = append(requests, verb+" Namespace")
			} else if verb == "patch" && obj.GetNamespace() == f.inner.ns {
				requests = append(requests, "patch page")
			}
			return nil
		})

		f.must(f.applySecondSpec(c, order, f.namespace()))

		want := "get Namespace, patch Namespace, patch page"
		if strings.HasPrefix(order, "later") {
			want = "get Namespace, patch page, patch Namespace"
		}
		f.equal(strings.Join(requests, ", "), want)
	})
}

func TestRetainStillProtectsAChildInALostNamespace(t *testing.T) {
	f := newTenant(t, true)
	f.applyFirstSpec()
	f.disown()

	err := f.set.Apply(t.Context(), live, f.site, f.namespace(), keep.With(f.inner.configMap("old", "2"), keep.Retain))

	f.wantState(err, "Stalled/NameTaken")
	f.must(f.set.Delete(t.Context(), live, f.site))
	f.equal(f.inner.pages(), "old=1")
}

func TestOwnersNamespaceIsTerminating(t *testing.T) {
	for name, test := range map[string]struct{ before, now keep.Rule }{
		"plain": {}, "Once": {keep.Once, keep.Once}, "Retain": {keep.Retain, keep.Retain}, "formerly retained": {before: keep.Retain},
	} {
		inEachOrder(t, name, func(f *tenant, order string) {
			f.must(f.set.Apply(f.Context(), live, f.site, keep.With(f.namespace(), test.before), f.configMap("old", "1")))
			f.terminate()

			err := f.applySecondSpec(live, order, keep.With(f.namespace(), test.now))

			f.wantState(err, "Reconciling/ChildDeleting")
			f.wantError(err, "Namespace "+f.inner.ns+" is being deleted")
			if strings.HasSuffix(order, "stage") || !f.set.KeepGoing {
				f.equal(f.pages(), "old=1") // its successor may be the child that is missing
			} else {
				f.equal(f.pages(), "new=2")
			}
		})
	}
}

func TestTerminatingNamespaceIsAwaitedAndCreatedAgain(t *testing.T) {
	f := newTenant(t, false)
	f.applyFirstSpec()
	f.terminate()
	reconcile := func() (applyErr, left error) {
		_, left = keep.Status(t.Context(), live, f.site, func(ctx context.Context, site *Site) (ctrl.Result, error) {
			site.Finalizers = []string{"example.com/children"}
			applyErr = f.set.Apply(ctx, live, site, f.namespace(), f.inner.configMap("old", "2"), f.inner.configMap("new", "2"))
			return ctrl.Result{}, applyErr
		})
		return applyErr, left
	}

	applyErr, left := reconcile()
	f.must(left) // the controller would log it
	f.equal(f.conditions(), waiting("ChildDeleting"))
	f.equal(apierrors.HasStatusCause(applyErr, corev1.NamespaceTerminatingCause), true) // clean-ups look for it
	f.equal(f.inner.pages(), "old=2")

	namespace := f.namespace()
	f.wantExists(namespace)
	namespace.Spec.Finalizers = nil
	f.must(live.SubResource("finalize").Update(t.Context(), namespace))
	f.must(client.IgnoreNotFound(live.Delete(t.Context(), namespace)))
	f.untilSuccess(func() error { return errors.Join(reconcile()) }) // admission may still know the old Namespace
	f.equal(f.inner.pages(), "new=2 old=2")
}

func TestTerminatingNamespaceHidesNoOtherFailure(t *testing.T) {
	f := newTenant(t, true)
	f.applyFirstSpec()
	f.terminate()
	apply := func(children ...client.Object) error { return f.set.Apply(t.Context(), live, f.site, children...) }

	f.wantState(apply(f.namespace(), f.inner.configMap("new", "2"), f.configMap("Bad_Name", "2")), "Stalled/Refused")
	f.wantState(apply(f.inner.configMap("new", "2")), "Reconciling/Retrying") // nothing would create the Namespace again
}

func TestOwnersCRDIsTerminating(t *testing.T) {
	f := newFixture(t)
	set, owner := f.withHolders()
	held := func() client.Object { return f.object(thingYAML, "name: a", "name: a, finalizers: [example.com/slow]") }
	f.untilSuccess(func() error { return set.Apply(t.Context(), live, owner, f.object(crdYAML), held()) })
	f.must(live.Delete(t.Context(), f.object(crdYAML)))
	f.untilError(func() error {
		return live.Create(t.Context(), f.object(thingYAML, "name: a", "name: b"), client.DryRunAll)
	})

	err := set.Apply(t.Context(), live, owner, f.object(crdYAML), held(), f.object(thingYAML, "name: a", "name: b"))

	f.wantState(err, "Reconciling/ChildDeleting")
}

// The guide warns of this.
func TestKeepGoingPrunesANamespaceWhoseSuccessorHasFailed(t *testing.T) {
	f := newTenant(t, true)
	f.applyFirstSpec()
	taken := &corev1.Namespace{}
	taken.Name = f.ns

	f.wantState(f.set.Apply(t.Context(), live, f.site, taken), "Stalled/NameTaken")

	old := f.namespace()
	f.wantExists(old)
	f.wantDeleting(old, true)
}
