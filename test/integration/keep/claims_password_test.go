// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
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
