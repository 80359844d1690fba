// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/controller/keep"
)

// Claims that have outlived their owner need its password, so no new one may be generated for them.

func TestSurvivingClaimsGetNoNewPassword(t *testing.T) {
	for name, test := range map[string]struct {
		replicas            int32
		keepGoing, reversed bool
	}{
		"ordinary":                {replicas: 3},
		"paused":                  {replicas: 0},
		"KeepGoing":               {replicas: 3, keepGoing: true},
		"the password comes last": {replicas: 3, reversed: true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.runBroker()
			f.lose(f.password("login"))
			f.succeedSite()
			set := brokerSet
			set.KeepGoing = test.keepGoing
			apply := func() error {
				children := f.withPassword(f.broker(test.replicas, "db:1"))
				if test.reversed {
					slices.Reverse(children)
				}
				return f.reconcileSet(liveClient, set, children...)
			}

			f.wantLost(apply(), "/login is missing")
			err := apply()
			f.wantLost(err, "/login is missing")
			f.wantGone(f.password("login"))

			f.giveUp(err)
			f.must(apply())
		})
	}
}

func TestSurvivingClaimsTakeTheirRestoredPassword(t *testing.T) {
	f := newFixture(t)
	f.runBroker()
	f.lose(f.password("login"))
	f.succeedSite()
	f.wantLost(f.reconcileBroker(f.withPassword(f.broker(3, "db:1"))...), "/login is missing")
	f.wantGone(f.broker(3, ""))

	f.create(f.password("login"))

	f.must(f.reconcileBroker(f.withPassword(f.broker(3, "db:1"))...))
}

// A manifest that cannot be decoded does not show which claims it would use. If that counted as "none",
// the corrected StatefulSet would start on the old data with a new password.
func TestMalformedStatefulSetGetsNoNewPasswordForItsClaims(t *testing.T) {
	f := newFixture(t)
	f.runBroker()
	f.lose(f.password("login"))
	f.succeedSite()
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(f.broker(3, "db:1"))
	f.must(err)
	f.must(unstructured.SetNestedField(content, "three", "spec", "replicas"))
	malformed := &unstructured.Unstructured{Object: content}
	malformed.SetGroupVersionKind(appsv1.SchemeGroupVersion.WithKind("StatefulSet"))

	f.wantStalled(f.reconcileBroker(f.withPassword(malformed)...), "Refused", "the StatefulSet is malformed")

	f.wantGone(f.password("login"))
	f.wantLost(f.reconcileBroker(f.withPassword(f.broker(3, "db:1"))...), "/login is missing")
}

// If the failed call created the StatefulSet, the next one would take the claims for its own.
func TestSurvivingClaimsAreNoticedAfterAFailedRead(t *testing.T) {
	for name, failing := range map[string]func(*fixture) client.Client{
		"claims": func(f *fixture) client.Client { return f.clientFailingToList("PersistentVolumeClaim") },
		"password": func(f *fixture) client.Client {
			return f.clientWithHook(func(_ string, obj client.Object) error {
				if _, isSecret := obj.(*corev1.Secret); isSecret {
					return errors.New("the server is busy")
				}
				return nil
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.runBroker()
			f.lose(f.password("login"))
			f.succeedSite()
			set := brokerSet
			set.KeepGoing = true
			apply := func(c client.Client) error {
				return f.reconcileSet(c, set, f.broker(3, "db:1"), retained(f.password("login")))
			}

			f.wantState(apply(failing(f)), "Reconciling/Retrying")

			f.wantLost(apply(liveClient), "/login is missing")
		})
	}
}

// The call itself grants the access to Secrets and PVCs, for which the ConfigMap "binding" stands. The
// denied list must be repeated before the StatefulSet is created, because no later call looks for
// surviving claims.
func TestSurvivingClaimsAreNoticedOnceTheCallHasGrantedItselfAccess(t *testing.T) {
	for name, test := range map[string]struct{ keepGoing, reversed bool }{
		"ordinary":                {},
		"KeepGoing":               {keepGoing: true},
		"the password comes last": {reversed: true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.runBroker()
			f.lose(f.password("login"))
			f.succeedSite()
			c := f.clientNeedingBindingForData()
			set := childSet(&corev1.ConfigMapList{}, &corev1.SecretList{}, &appsv1.StatefulSetList{})
			set.KeepGoing = test.keepGoing

			for range 2 {
				children := f.withPassword(f.broker(3, "db:1"))
				if test.reversed {
					slices.Reverse(children)
				}
				err := f.reconcileSet(c, set, slices.Insert(children, 0, client.Object(f.configMap("binding", "x")))...)

				f.wantLost(err, "/login is missing")
				f.wantGone(f.password("login"))
			}
		})
	}
}

// clientNeedingBindingForData returns a client that may neither get Secrets nor list PVCs until the
// ConfigMap "binding" exists.
func (f *fixture) clientNeedingBindingForData() client.Client {
	isDenied := func() bool { return !f.exists(f.configMap("binding", "")) }
	denial := apierrors.NewForbidden(corev1.Resource("data"), "", errors.New("no role allows it"))
	return f.interceptedClient(interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
			if _, isSecret := obj.(*corev1.Secret); isSecret && isDenied() {
				return denial
			}
			return c.Get(ctx, key, obj, opts...)
		},
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
			if generic, ok := list.(*unstructured.UnstructuredList); ok && generic.GetKind() == "PersistentVolumeClaimList" && isDenied() {
				return denial
			}
			return c.List(ctx, list, opts...)
		},
	})
}

// passwordSet is the set in which an earlier release of the operator has applied the password.
var passwordSet = keep.Children{FieldOwner: "passwords", Kinds: []client.ObjectList{&corev1.SecretList{}}}

// runBrokerWithSeparatePassword is like runBroker, but applies the password in passwordSet.
func (f *fixture) runBrokerWithSeparatePassword() {
	f.Helper()
	f.must(f.reconcileSet(liveClient, passwordSet, retained(f.password("login"))), f.reconcileBroker(f.broker(3, "db:1")))
	for ordinal := range 3 {
		f.create(f.claim(ordinal))
	}
}

// A password that is recorded for another set counts as lost only if the call's StatefulSet has
// data. That catches a password that moves between sets after its loss, but lets an operator create
// a Secret of the same name in each of several clusters.
func TestLostPasswordStaysLostWhenItMovesToTheStatefulSetsCall(t *testing.T) {
	for name, prepare := range map[string]func(*fixture){
		"the StatefulSet runs":        func(*fixture) {},
		"only its claims are left":    func(f *fixture) { f.delete(f.broker(3, "")) },
		"the owner has no annotation": (*fixture).replaceSite,
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.runBrokerWithSeparatePassword()
			f.lose(f.password("login"))
			f.wantLost(f.reconcileSet(liveClient, passwordSet, retained(f.password("login"))), "/login is missing")
			prepare(f)
			apply := func() error { return f.reconcileBroker(f.withPassword(f.broker(3, "db:1"))...) }

			f.wantLost(apply(), "/login is missing")
			err := apply()
			f.wantLost(err, "/login is missing")
			f.wantGone(f.password("login"))

			f.giveUp(err)
			f.must(apply(), apply())
		})
	}
}

func TestPasswordOfAnotherSetStallsNobodyWithoutALoss(t *testing.T) {
	t.Run("it moves while it exists, and another one is added", func(t *testing.T) {
		f := newFixture(t)
		f.runBrokerWithSeparatePassword()

		f.must(f.reconcileBroker(append(f.withPassword(f.broker(3, "db:1")), retained(f.password("admin")))...))
	})

	// This is also how a second cluster looks to an operator that has one set for each cluster.
	t.Run("the StatefulSet has no data yet", func(t *testing.T) {
		f := newFixture(t)
		f.must(f.reconcileSet(liveClient, passwordSet, retained(f.password("login"))))
		f.lose(f.password("login"))

		f.must(f.reconcileBroker(f.withPassword(f.broker(3, "db:1"))...))
	})
}

func TestClaimsThatNeedNoOldPasswordStallNobody(t *testing.T) {
	for name, prepare := range map[string]func(f *fixture, broker *appsv1.StatefulSet) keep.Rule{
		"Disposable": func(*fixture, *appsv1.StatefulSet) keep.Rule { return keep.Disposable },
		"the claims go with their StatefulSet": func(_ *fixture, broker *appsv1.StatefulSet) keep.Rule {
			broker.Spec.PersistentVolumeClaimRetentionPolicy = &appsv1.StatefulSetPersistentVolumeClaimRetentionPolicy{WhenDeleted: "Delete"}
			return noRule
		},
		"the claim is gone": func(f *fixture, _ *appsv1.StatefulSet) keep.Rule {
			f.lose(f.claim(0))
			return noRule
		},
		"the claim is younger than the owner": func(f *fixture, _ *appsv1.StatefulSet) keep.Rule {
			f.lose(f.claim(0))
			f.create(f.claim(0))
			return noRule
		},
		"the claim lacks the selector's labels": func(f *fixture, _ *appsv1.StatefulSet) keep.Rule {
			f.patch(f.claim(0), `{"metadata":{"labels":null}}`)
			return noRule
		},
		"a running owner gets its first password": func(f *fixture, _ *appsv1.StatefulSet) keep.Rule {
			f.must(f.reconcileBroker(f.broker(1, "db:1")))
			return noRule
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.create(f.claim(0))
			f.create(f.claim(7)) // of no member
			f.succeedSite()
			broker := f.broker(1, "db:1")
			rule := prepare(f, broker)

			f.must(f.reconcileBroker(f.withPassword(keep.With(broker, rule))...))

			f.wantExists(f.password("login"))
		})
	}
}

func TestRecreatedOwnerWithItsPasswordMayAddAnother(t *testing.T) {
	f := newFixture(t)
	f.runBroker()
	f.succeedSite()

	f.must(f.reconcileBroker(append(f.withPassword(f.broker(3, "db:1")), retained(f.password("admin")))...))
}

func TestSurvivingPVCWithRecreateGetsNoNewPassword(t *testing.T) {
	f := newFixture(t)
	apply := func() error {
		return f.reconcileData(retained(f.password("login")), retained(f.volume("data"), keep.Recreate))
	}
	f.must(apply())
	f.lose(f.password("login"))
	f.succeedSite()

	err := apply()

	f.wantLost(err, "/login is missing")
	f.giveUp(err)
	f.must(apply())
}

// A mark has room for eight entries.
func TestPasswordAfterEightPVCsIsNotForgotten(t *testing.T) {
	for name, passwordIsLate := range map[string]bool{"from the start": false, "added later": true} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			volumes := func() (all []client.Object) {
				for i := range 8 {
					all = append(all, retained(f.volume(fmt.Sprint("data-", i))))
				}
				return all
			}
			if passwordIsLate {
				f.must(f.reconcileData(volumes()...))
			}
			f.must(f.reconcileData(append(volumes(), retained(f.password("login")))...))
			f.lose(f.password("login"))
			f.recreateSite()

			f.wantLost(f.reconcileData(append(volumes(), retained(f.password("login")))...), "/login is missing")
		})
	}
}
