// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"crypto/sha256"
	"fmt"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/controllerutil"
	"github.com/wherry-dev/wherry/controller/keep"
)

// createAgain gives the fixture a new Site with the same name. The children must have no reference to the old one.
func (f *fixture) createAgain() {
	f.Helper()
	f.must(live.Delete(f.Context(), f.site))
	f.site = &Site{ObjectMeta: f.named("a")}
	f.must(live.Create(f.Context(), f.site))
}

// orphan does to a child what the garbage collector does for --cascade=orphan.
func (f *fixture) orphan(obj client.Object) {
	f.Helper()
	f.patch(obj, `{"metadata":{"ownerReferences":null}}`)
}

func (f *fixture) wantChild(obj client.Object) {
	f.Helper()
	f.wantExists(obj)
	f.wantControlled(obj, true)
}

func TestOwnerGetsItsChildrenBack(t *testing.T) {
	for name, lose := range map[string]func(f *fixture, claim *unstructured.Unstructured) *fixture{
		"orphaned": func(f *fixture, claim *unstructured.Unstructured) *fixture {
			f.orphan(claim)
			f.createAgain()
			return f
		},
		"restored to another namespace": func(f *fixture, claim *unstructured.Unstructured) *fixture {
			restored := newNamespace(f.T)
			backup := restored.object(claimYAML)
			backup.SetLabels(claim.GetLabels())
			f.must(live.Create(f.Context(), backup))
			return restored
		},
		"plain owner reference": func(f *fixture, _ *unstructured.Unstructured) *fixture {
			other := newNamespace(f.T)
			old := other.object(claimYAML)
			f.must(controllerutil.SetOwnerReference(other.site, old, scheme))
			f.must(live.Create(f.Context(), old))
			return other
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			claim := f.object(claimYAML)
			f.must(f.apply(claim))
			f = lose(f, claim)
			before := f.stored(claimYAML)
			f.must(f.apply(f.object(claimYAML)))
			after := f.stored(claimYAML)
			f.wantChild(after)
			f.equal(after.GetUID(), before.GetUID())
			f.equal(len(after.GetOwnerReferences()), 1)
		})
	}
}

func TestObjectsThatAreNotTakenBack(t *testing.T) {
	for name, prepare := range map[string]func(f *fixture){
		"released while its owner lives": func(f *fixture) {
			f.must(f.apply(f.object(claimYAML)))
			f.orphan(f.object(claimYAML))
		},
		"labels of another child": func(f *fixture) {
			other, copied := f.object(claimYAML, "name: data", "name: other"), f.object(claimYAML)
			f.must(f.apply(other))
			f.orphan(other)
			f.createAgain()
			copied.SetLabels(other.GetLabels())
			f.must(live.Create(f.Context(), copied))
		},
		"one of two plain owners": func(f *fixture) {
			other, shared := f.configMap("other", ""), f.object(claimYAML)
			f.must(live.Create(f.Context(), other))
			f.must(controllerutil.SetOwnerReference(f.site, shared, scheme))
			f.must(controllerutil.SetOwnerReference(other, shared, scheme))
			f.must(live.Create(f.Context(), shared))
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			prepare(f)
			before := f.stored(claimYAML)
			err := f.apply(f.object(claimYAML))
			f.wantStalled(err, "NameTaken", "use another name")
			f.wantNoText(err.Error(), "delete")
			f.wantUnchanged(before)
		})
	}
}

// The garbage collector would delete what is given to an owner that only an outdated cache still shows.
func TestDeletedOwnerTakesNothing(t *testing.T) {
	f := newFixture(t)
	claim := f.object(claimYAML)
	f.must(live.Create(t.Context(), claim))
	outdated := f.site
	f.createAgain()
	f.wantError(everything.Apply(t.Context(), live, outdated, keep.With(f.object(claimYAML), keep.Adopt)), "the owner was deleted")
	f.wantUnchanged(claim)
}

func TestAdopt(t *testing.T) {
	f := newFixture(t)
	foreign := f.object(claimYAML)
	f.must(live.Create(t.Context(), foreign))
	f.wantStalled(f.apply(keep.With(f.object(claimYAML, "ReadWriteOnce", "ReadWriteMany"), keep.Adopt)), "Refused", "immutable")
	f.wantUnchanged(foreign)
	f.must(f.apply(keep.With(f.object(claimYAML), keep.Adopt)))
	f.wantChild(foreign)

	other := &Site{ObjectMeta: f.named("b")}
	f.must(live.Create(t.Context(), other))
	adopt := func() error {
		return everything.Apply(t.Context(), live, other, keep.With(f.object(claimYAML), keep.Adopt))
	}
	f.wantStalled(adopt(), "NameTaken", "controlled by Site a")
	f.must(f.apply(keep.With(f.object(claimYAML), keep.Retain)))
	f.wantStalled(adopt(), "NameTaken", "is that of another owner")
}

func TestRetain(t *testing.T) {
	for name, create := range map[string]func(f *fixture){
		"new":     func(*fixture) {},
		"applied": func(f *fixture) { f.must(f.apply(f.object(claimYAML))) },
		"created": func(f *fixture) { f.createAsEarlierRelease(f.object(claimYAML)) },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			create(f)
			claim := f.object(claimYAML)
			f.must(controllerutil.SetControllerReference(f.site, claim, scheme)) // a habit that must do no harm
			f.must(f.apply(keep.With(claim, keep.Retain)))
			f.equal(len(claim.GetOwnerReferences()), 0)

			f.must(f.apply())
			f.must(everything.Delete(t.Context(), live, f.site))
			f.createAgain()
			f.must(f.apply(keep.With(f.object(claimYAML), keep.Retain)))
			f.wantDeleting(f.stored(claimYAML), false)
			f.equal(f.stored(claimYAML).GetUID(), claim.GetUID())

			f.must(f.apply(f.object(claimYAML))) // without the rule, it is an ordinary child again
			f.wantChild(claim)
		})
	}
}

func TestRetainComesBeforeEverythingElse(t *testing.T) {
	retained := func(f *fixture) client.Object { return keep.With(f.object(claimYAML), keep.Retain) }
	for name, call := range map[string]func(f *fixture){
		"a stage waits": func(f *fixture) {
			err := everything.ApplyStages(f.Context(), live, f.site, []client.Object{f.object(webYAML)}, []client.Object{retained(f)})
			f.wantError(err, "is not ready")
		},
		"a child fails": func(f *fixture) {
			f.wantError(f.apply(f.object(serviceYAML, "80", "-1"), retained(f)), "is invalid")
		},
		"the owner is deleted": func(f *fixture) {
			f.site.DeletionTimestamp = new(metav1.Now())
			f.must(everything.Delete(f.Context(), live, f.site, f.object(secretYAML), retained(f)))
			f.wantGone(f.object(secretYAML))
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.must(f.apply(f.object(claimYAML), f.object(secretYAML)))
			call(f)
			claim := f.stored(claimYAML)
			f.equal(len(claim.GetOwnerReferences()), 0)
			f.wantDeleting(claim, false)
		})
	}
}

func TestOnceStoresOnePassword(t *testing.T) {
	f := newFixture(t)
	set := setOf(&corev1.SecretList{})
	secrets := make([]*corev1.Secret, 8)
	var writers sync.WaitGroup
	for i := range secrets {
		secrets[i] = &corev1.Secret{ObjectMeta: f.named("login"), Data: map[string][]byte{"password": {byte(i)}}}
		writers.Go(func() {
			err := set.Apply(t.Context(), live, f.site, keep.With(secrets[i], keep.Once))
			if err != nil {
				t.Error(err)
			}
		})
	}
	writers.Wait()
	stored := &corev1.Secret{ObjectMeta: f.named("login")}
	f.wantChild(stored)
	for _, secret := range secrets {
		f.equal(secret.Data, stored.Data)
	}
}

func TestOnceChangesOnlyTheMarks(t *testing.T) {
	f := newFixture(t)
	old := f.object(secretYAML)
	f.createAsEarlierRelease(old)
	for _, rule := range []keep.Rule{"", keep.Retain, ""} {
		secret := f.object(secretYAML, "first", "second")
		f.must(f.apply(keep.With(secret, keep.Once, rule)))
		f.equal(f.field(secret, "data"), f.field(old, "data"))
		f.wantControlled(secret, rule != keep.Retain)
		f.wantUnchanged(secret)
	}
	f.must(f.apply())
	f.wantGone(old)
}

func TestChildrenAnywhere(t *testing.T) {
	f := newFixture(t)
	tenant := newNamespace(t)
	set := everything
	set.Anywhere = true
	desired := func() []client.Object {
		return []client.Object{f.object(bindingYAML), tenant.object(secretYAML), f.object(secretYAML)}
	}
	f.wantStalled(set.Apply(t.Context(), live, f.site, desired()...), "Refused", "call keep.Finalizer first")
	sync := func(children ...client.Object) error {
		f.exists(f.site)
		done, err := keep.Finalizer(t.Context(), live, f.site, "example.com/children", func() error {
			return set.Delete(t.Context(), live, f.site)
		})
		if done {
			return err
		}
		return set.Apply(t.Context(), live, f.site, children...)
	}
	f.must(sync(desired()...))
	f.equal(len(tenant.stored(secretYAML).GetOwnerReferences()), 0)
	f.wantChild(f.object(secretYAML))

	copied := tenant.object(secretYAML, "login", "copied")
	copied.SetLabels(tenant.stored(secretYAML).GetLabels())
	f.must(live.Create(t.Context(), copied))
	f.must(sync(desired()[:1]...))
	f.wantGone(tenant.object(secretYAML))

	binding := f.stored(bindingYAML)
	f.patch(binding, `{"metadata":{"finalizers":["example.com/slow"]}}`)
	f.must(live.Delete(t.Context(), f.site))
	f.wantError(sync(), "ClusterRoleBinding "+f.ns+" is being deleted")
	f.patch(binding, `{"metadata":{"finalizers":null}}`)
	f.must(sync())
	f.wantGone(f.site)
	f.wantUnchanged(copied)
}

func TestDeleteWaitsForTheGarbageCollectorToOrphan(t *testing.T) {
	f := newFixture(t)
	claim := f.object(claimYAML)
	f.must(f.apply(claim))
	f.site.DeletionTimestamp = new(metav1.Now())
	f.site.Finalizers = []string{metav1.FinalizerOrphanDependents}
	f.wantError(everything.Delete(t.Context(), live, f.site), "releasing the children")
	f.wantError(f.apply(), "releasing the children")
	f.wantUnchanged(claim)

	f.orphan(claim)
	f.site.Finalizers = nil
	f.must(everything.Delete(t.Context(), live, f.site))
	f.wantUnchanged(claim)
}

func TestOrphanPolicyKeepsDataElsewhere(t *testing.T) {
	t.Parallel()
	set := everything
	set.Anywhere = true
	for _, orphaned := range []bool{true, false} {
		f, tenant := newNamespace(t), newNamespace(t)
		f.site.Finalizers = []string{"example.com/children"}
		near := f.object(secretYAML)
		f.must(set.Apply(t.Context(), live, f.site, near, f.object(bindingYAML), tenant.object(claimYAML)))
		f.site.DeletionTimestamp = new(metav1.Now())
		if orphaned {
			f.orphan(near)
			f.must(set.Delete(t.Context(), live, f.site))
		} else {
			f.wantError(set.Delete(t.Context(), live, f.site), "is being deleted") // no controller removes the claim's finalizer
		}
		f.wantDeleting(tenant.stored(claimYAML), !orphaned)
		f.wantGone(f.object(bindingYAML))
	}
}

// The labels are stored data: a release must compute the values that earlier ones have written.
func TestUpgradeRestartsNoPod(t *testing.T) {
	f := newFixture(t)
	const settings = "serviceAccountName: web, tolerations: [], nodeSelector: {}, volumes"
	setLabel := fmt.Sprintf("%x", sha256.Sum256([]byte(string(f.site.UID)+"/site-operator")))[:32]
	ownerLabel := fmt.Sprintf("%x", sha256.Sum256([]byte("Site.example.com//a/Deployment.apps//web")))[:32]
	old := f.object(webYAML, "volumes", settings)
	old.SetLabels(map[string]string{"wherry.dev/children": setLabel})
	f.must(controllerutil.SetControllerReference(f.site, old, scheme))
	f.must(live.Apply(t.Context(), client.ApplyConfigurationFromUnstructured(old), client.FieldOwner("site-operator")))

	web := f.object(webYAML, "volumes", settings)
	f.must(f.apply(web))
	f.equal(web.GetGeneration(), int64(1))
	f.equal(web.GetLabels(), map[string]string{"wherry.dev/children": setLabel, "wherry.dev/owner": ownerLabel})
}
