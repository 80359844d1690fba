// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	metav1validation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

const createWait = 5 * time.Minute

var (
	errTimeout   = errors.New("timeout")
	errRateLimit = errors.New("429")
	errToken     = errors.New("401")
)

// zone is a provider of records, and the operator of one Site.
type zone struct {
	*testing.T
	client.Client
	site   *Site
	record keep.External[string]

	shown, slow        bool // whether a lookup shows the record, and whether creations and deletions take their time
	created, deleted   int
	findErr, createErr error
}

// inZone runs a test in virtual time, so its sleeps only move the clock.
func inZone(t *testing.T, test func(z *zone)) {
	synctest.Test(t, func(t *testing.T) {
		z := &zone{T: t}
		z.Client, z.site = newSite()
		z.record = keep.External[string]{
			Condition: "RecordCreated", Find: z.find, CreateWait: createWait,
			DidNothing:  func(err error) bool { return errors.Is(err, errRateLimit) },
			NeedsPerson: func(err error) bool { return errors.Is(err, errToken) },
		}
		test(z)
	})
}

// outlastCreateWait moves the clock to where External believes an empty lookup.
func outlastCreateWait() { time.Sleep(createWait + time.Second) }

func (z *zone) find() (*string, error) {
	if !z.shown || z.findErr != nil {
		return nil, z.findErr
	}
	return new("record"), nil
}

func (z *zone) create() error {
	var stored Site
	must(z.T, z.Get(z.Context(), client.ObjectKeyFromObject(z.site), &stored))
	if !meta.IsStatusConditionPresentAndEqual(stored.Status.Conditions, "RecordCreated", "Unknown") {
		z.Errorf("at the creation, the stored conditions are %+v", stored.Status.Conditions)
	}
	z.created++
	z.shown = z.createErr == nil && !z.slow
	return z.createErr
}

func (z *zone) remove(*string) error {
	z.deleted++
	z.shown = z.slow
	return nil
}

// ensure runs a reconcile, and checks its reason and the number of creations so far.
func (z *zone) ensure(reason string, created int) reconcile.Result {
	z.Helper()
	must(z.T, z.Get(z.Context(), client.ObjectKeyFromObject(z.site), z.site))
	result, _ := keep.Status(z.Context(), z.Client, z.site, func(ctx context.Context, site *Site) (reconcile.Result, error) {
		found, err := z.record.Ensure(ctx, z.Client, site, z.create)
		if (found == nil) == (err == nil) {
			z.Errorf("Ensure returns %v and %v", found, err)
		}
		return reconcile.Result{}, err
	})
	got := meta.FindStatusCondition(z.site.Status.Conditions, "Ready")
	if got.Reason != reason || z.created != created {
		z.Errorf("got %s after %d creations, want %s after %d: %s", got.Reason, z.created, reason, created, got.Message)
	}
	return result
}

// delete runs a reconcile that deletes the record, and checks its reason and the number of deletions so far.
func (z *zone) delete(reason string, deleted int) reconcile.Result {
	z.Helper()
	must(z.T, z.Get(z.Context(), client.ObjectKeyFromObject(z.site), z.site))
	result, _ := keep.Status(z.Context(), z.Client, z.site, func(ctx context.Context, site *Site) (reconcile.Result, error) {
		return reconcile.Result{RequeueAfter: time.Hour}, z.record.Delete(ctx, z.Client, site, z.remove)
	})
	got := meta.FindStatusCondition(z.site.Status.Conditions, "Ready")
	if got.Reason != reason || z.deleted != deleted {
		z.Errorf("got %s after %d deletions, want %s after %d: %s", got.Reason, z.deleted, reason, deleted, got.Message)
	}
	return result
}

func TestExternalThingIsCreatedAndDeleted(t *testing.T) {
	inZone(t, func(z *zone) {
		z.ensure("Reconciled", 1)
		version := z.site.ResourceVersion
		time.Sleep(time.Hour) // a new time in the condition would now be a write
		z.ensure("Reconciled", 1)
		if z.site.ResourceVersion != version {
			z.Errorf("an unchanged thing has written the status: %+v", z.site.Status)
		}
		z.delete("Reconciled", 1)
		z.delete("Reconciled", 1)
		z.ensure("Reconciled", 2)
		z.delete("Reconciled", 2)
		z.ensure("Reconciled", 3)
	})
}

func TestSlowCreationIsAwaited(t *testing.T) {
	for _, c := range []struct {
		err    error
		reason string
	}{{nil, "Creating"}, {errTimeout, "Retrying"}} {
		inZone(t, func(z *zone) {
			z.slow, z.createErr = true, c.err
			for created := 1; created <= 2; created++ {
				time.Sleep(1900 * time.Millisecond) // the stored time has no fraction
				z.ensure(c.reason, created)
				time.Sleep(createWait - time.Millisecond) // the last moment of the wait
				result := z.ensure("Creating", created)
				if result.RequeueAfter != 10*time.Second {
					z.Errorf("the result is %+v", result)
				}
				z.delete("Creating", 0)
			}
			z.shown = true
			z.ensure("Reconciled", 2)
			z.delete("Deleting", 1)
			version := z.site.ResourceVersion
			time.Sleep(time.Minute) // a new time in the condition would now be a write
			result := z.delete("Deleting", 2)
			if result.RequeueAfter != 10*time.Second || z.site.ResourceVersion != version {
				z.Errorf("the result is %+v, and the status %+v", result, z.site.Status)
			}
			z.shown = false
			z.delete("Reconciled", 2)
		})
	}
}

func TestCreationThatNeverArrivesEndsTheDeletion(t *testing.T) {
	inZone(t, func(z *zone) {
		z.createErr = errTimeout
		z.ensure("Retrying", 1)
		z.ensure("Creating", 1)
		if got := meta.FindStatusCondition(z.site.Status.Conditions, "Ready").Message; !strings.HasSuffix(got, ": timeout") {
			z.Errorf("the cause is not in %q", got)
		}
		outlastCreateWait()
		z.delete("Reconciled", 0)
	})
}

func TestRefusedCreationIsSentAgainAtOnce(t *testing.T) {
	inZone(t, func(z *zone) {
		z.createErr = errRateLimit
		z.ensure("Retrying", 1)
		z.ensure("Retrying", 2)
		z.delete("Reconciled", 0)
		z.record.DidNothing = nil
		z.ensure("Retrying", 3)
		z.ensure("Creating", 3)
	})
}

func TestVanishedThing(t *testing.T) {
	inZone(t, func(z *zone) {
		z.ensure("Reconciled", 1)
		z.shown = false
		z.ensure("Creating", 1) // not every lookup shows a new thing
		z.delete("Creating", 0)
		outlastCreateWait()
		z.ensure("Lost", 1)
		z.record.Recreate = true
		z.ensure("Reconciled", 2)
		z.shown = false
		outlastCreateWait()
		z.delete("Reconciled", 0)
	})
}

func TestRetainedThingIsAwaited(t *testing.T) {
	inZone(t, func(z *zone) {
		z.record.Retain, z.slow = true, true
		z.ensure("Creating", 1)
		z.delete("Creating", 0)
		z.shown = true
		z.delete("Reconciled", 0)
		z.ensure("Reconciled", 1)
		z.findErr = errToken
		z.delete("Reconciled", 0)
	})
}

func TestFailedLookupProvesNothing(t *testing.T) {
	inZone(t, func(z *zone) {
		z.findErr = errRateLimit
		z.ensure("Retrying", 0)
		z.delete("Retrying", 0)
		z.findErr = errToken
		z.delete("Reconciled", 0)

		z.findErr, z.slow = nil, true
		z.ensure("Creating", 1)
		outlastCreateWait()
		z.findErr = errToken
		z.delete("Retrying", 0)
	})
}

func TestThingIsFoundWithoutAStatus(t *testing.T) {
	inZone(t, func(z *zone) {
		z.shown = true
		z.delete("Reconciled", 1)
	})
	inZone(t, func(z *zone) {
		z.shown = true
		z.ensure("Reconciled", 0)
		z.shown = false
		outlastCreateWait()
		z.ensure("Lost", 0)
	})
}

func TestThingOfAnEarlierRelease(t *testing.T) {
	inZone(t, func(z *zone) {
		z.record.Known, z.findErr = true, errToken
		z.delete("Retrying", 0)
	})
	inZone(t, func(z *zone) {
		z.record.Known = true
		z.ensure("Lost", 0)
		z.delete("Reconciled", 0)
		z.ensure("Reconciled", 1)
	})
}

func TestConditionSurvivesAnUpdateOfTheObject(t *testing.T) {
	inZone(t, func(z *zone) {
		_, err := z.record.Ensure(z.Context(), z.Client, z.site, z.create)
		must(z.T, errors.Join(err, z.Update(z.Context(), z.site)))
		z.shown = false
		outlastCreateWait()
		z.ensure("Lost", 1)
	})
}

func TestOutdatedOrDeletedObjectCreatesNothing(t *testing.T) {
	inZone(t, func(z *zone) {
		outdated := z.site.DeepCopyObject().(*Site)
		z.site.Finalizers = []string{"example.com/other"}
		must(z.T, z.Update(z.Context(), z.site))
		_, err := z.record.Ensure(z.Context(), z.Client, outdated, z.create)
		if !apierrors.IsConflict(err) || len(outdated.Status.Conditions) > 0 {
			z.Errorf("got %v, and the status %+v", err, outdated.Status)
		}
		must(z.T, z.Delete(z.Context(), z.site))
		z.ensure("Retrying", 0)
	})
}

func TestExternalRefusesBadInput(t *testing.T) {
	for want, spoil := range map[string]func(*zone){
		`got ""`:          func(z *zone) { z.record.Condition = "" },
		`got "Ready"`:     func(z *zone) { z.record.Condition = "Ready" },
		`got "a b"`:       func(z *zone) { z.record.Condition = "a b" },
		"needs Find":      func(z *zone) { z.record.Find = nil },
		"a CreateWait":    func(z *zone) { z.record.CreateWait = 0 },
		"with conditions": func(z *zone) { z.site = nil },
	} {
		inZone(t, func(z *zone) {
			spoil(z)
			_, err := z.record.Ensure(z.Context(), z.Client, z.site, z.create)
			for _, err := range []error{err, z.record.Delete(z.Context(), z.Client, z.site, z.remove)} {
				if err == nil || !strings.Contains(err.Error(), want) || z.created+z.deleted > 0 {
					z.Errorf("got %v, want %s", err, want)
				}
			}
		})
	}
}

func TestErrorsOfTheProviderReachTheCaller(t *testing.T) {
	inZone(t, func(z *zone) {
		ctx := z.Context()
		z.record.Find = func() (*string, error) {
			if z.findErr != nil {
				return new("empty"), z.findErr // as many clients do
			}
			return z.find()
		}
		thenFail := func() error {
			z.shown, z.findErr = true, errTimeout
			return nil
		}
		found, created := z.record.Ensure(ctx, z.Client, z.site, thenFail)
		z.findErr = nil
		refused := z.record.Delete(ctx, z.Client, z.site, func(*string) error { return errToken })
		deleted := z.record.Delete(ctx, z.Client, z.site, func(*string) error { return thenFail() })
		if found != nil || created != errTimeout || refused != errToken || deleted != errTimeout {
			z.Errorf("got %v, and the errors %v, %v and %v; want nothing, and %v, %v and %v", found, created, refused, deleted, errTimeout,
				errToken, errTimeout)
		}
		wantError(z.T, onlyError(z.record.Ensure(ctx, z.Client, z.site, nil)), "a function that creates")
		wantError(z.T, z.record.Delete(ctx, z.Client, z.site, nil), "or deletes")
	})
}

func TestConditionsThatNeedNoRequestAreValid(t *testing.T) {
	inZone(t, func(z *zone) {
		z.site.CreationTimestamp, z.record.Known = metav1.Now(), true
		for _, want := range []string{"Creating", "Reconciled"} {
			_, got, _ := keep.StateOf(z.record.Delete(z.Context(), z.Client, z.site, z.remove))
			if invalid := metav1validation.ValidateConditions(z.site.Status.Conditions, nil); got != want || len(invalid) > 0 {
				z.Errorf("got %s with %v, want %s", got, invalid, want)
			}
			outlastCreateWait()
		}
	})
}
