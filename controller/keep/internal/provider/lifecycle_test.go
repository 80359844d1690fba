// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package provider_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	metav1validation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// In these tests, a Site manages a DNS record at a fake provider. wantEnsure and wantDelete each
// run one reconcile that calls that method of External. They check the reason of the Ready
// condition ("Reconciled" means success), and how many requests the provider has received in total.
//
// DidNothing is true for ErrRateLimit, and NeedsPerson for ErrBadToken. After ErrTimeout, it is
// unknown whether the request will take effect.

// Ensure and Delete are idempotent, and can alternate without a wait.
func TestExternalThingIsCreatedAndDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProviderFixture(t)
		p.wantEnsure("Reconciled", totalCreations(1))

		version := p.site.ResourceVersion
		time.Sleep(time.Hour) // a new timestamp in the condition would now cause a write
		p.wantEnsure("Reconciled", totalCreations(1))
		expect.Equal(t, "resourceVersion after a repeated Ensure", p.site.ResourceVersion, version)

		p.wantDelete("Reconciled", totalDeletions(1))
		p.wantDelete("Reconciled", totalDeletions(1))

		p.wantEnsure("Reconciled", totalCreations(2))
		p.wantDelete("Reconciled", totalDeletions(2))
		p.wantEnsure("Reconciled", totalCreations(3))
	})
}

// While a creation may still take effect, Ensure sends no second one, and Delete does not finish.
func TestSlowCreationIsAwaited(t *testing.T) {
	const poll = 10 * time.Second
	for createErr, firstReason := range map[error]string{nil: "Creating", keeptest.ErrTimeout: "Retrying"} {
		keeptest.RunInBubble(t, fmt.Sprint("creation returns ", createErr), func(t *testing.T) {
			p := newProviderFixture(t)
			p.asynchronous = true
			p.createErr = createErr

			attempts := 2
			if createErr == nil {
				attempts = 1 // an accepted creation is not repeated
			}
			for attempt := 1; attempt <= attempts; attempt++ {
				// Start late in a second. The stored time is rounded down to whole seconds,
				// which must not shorten the wait.
				time.Sleep(1900 * time.Millisecond)
				p.wantEnsure(firstReason, totalCreations(attempt))

				time.Sleep(keeptest.CreateWait - time.Millisecond)
				result := p.wantEnsure("Creating", totalCreations(attempt))
				expect.Equal(t, "RequeueAfter while creating", result.RequeueAfter, poll)
				p.wantDelete("Creating", totalDeletions(0))
			}
			p.recordVisible = true
			p.wantEnsure("Reconciled", totalCreations(attempts))

			// A deletion is repeated until the record is gone, without further status writes.
			p.wantDelete("Deleting", totalDeletions(1))
			version := p.site.ResourceVersion
			time.Sleep(time.Minute)
			result := p.wantDelete("Deleting", totalDeletions(2))
			expect.Equal(t, "RequeueAfter while deleting", result.RequeueAfter, poll)
			expect.Equal(t, "resourceVersion after a repeated Delete", p.site.ResourceVersion, version)

			p.recordVisible = false
			p.wantDelete("Reconciled", totalDeletions(2))
		})
	}
}

// A creation that has timed out blocks Delete only until CreateWait has passed.
func TestCreationThatNeverArrivesEndsTheDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProviderFixture(t)
		p.createErr = keeptest.ErrTimeout
		p.wantEnsure("Retrying", totalCreations(1))

		p.wantEnsure("Creating", totalCreations(1))
		if got := keeptest.ReadyCondition(p.site).Message; !strings.Contains(got, ": timeout; it counts as failed only at ") {
			t.Errorf("got the message %q, want one with the timeout and the end of the wait", got)
		}

		sleepPastCreateWait()
		p.wantDelete("Reconciled", totalDeletions(0))
	})
}

func TestRefusedCreationIsSentAgainAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProviderFixture(t)
		p.createErr = keeptest.ErrRateLimit

		p.wantEnsure("Retrying", totalCreations(1))
		p.wantEnsure("Retrying", totalCreations(2))
		p.wantDelete("Reconciled", totalDeletions(0))

		// Without DidNothing, the same error starts a wait.
		p.external.DidNothing = nil
		p.wantEnsure("Retrying", totalCreations(3))
		p.wantEnsure("Creating", totalCreations(3))
	})
}

// An error that a person must fix stays visible during the wait, instead of turning into
// "Creating". For that, the condition keeps the reason of the Stalled error.
func TestRejectedCreationStaysStalled(t *testing.T) {
	for reason, createErr := range map[string]error{
		"NameTaken": keep.Stalled("NameTaken", "already exists"),
		"Refused":   keeptest.ErrBadToken,
	} {
		keeptest.RunInBubble(t, reason, func(t *testing.T) {
			p := newProviderFixture(t)
			p.createErr = createErr

			for attempt := 1; attempt <= 2; attempt++ {
				p.wantEnsure(reason, totalCreations(attempt)) // sends the creation
				p.wantEnsure(reason, totalCreations(attempt)) // waits
				sleepPastCreateWait()
			}

			p.recordVisible = true
			p.wantEnsure("Reconciled", totalCreations(2))
		})
	}
}

// A wait that a person might try to end says why it lasts, and until when.
func TestWaitsNameTheirEnd(t *testing.T) {
	endOfWait := func() string { return time.Now().Add(keeptest.CreateWait + time.Second).UTC().Format(time.RFC3339) }

	keeptest.RunInBubble(t, "a rejected creation", func(t *testing.T) {
		p, end := newProviderFixture(t), endOfWait()
		p.createErr = keeptest.ErrBadToken
		p.wantEnsure("Refused", totalCreations(1))

		time.Sleep(keeptest.CreateWait / 2)
		p.wantEnsure("Refused", totalCreations(1))
		expect.Contains(t, "message", keeptest.ReadyCondition(p.site).Message, "not tried again before "+end)
	})

	keeptest.RunInBubble(t, "a new resource that has disappeared", func(t *testing.T) {
		p, end := newProviderFixture(t), endOfWait()
		p.wantEnsure("Reconciled", totalCreations(1))

		time.Sleep(keeptest.CreateWait / 2)
		p.recordVisible = false
		p.wantEnsure("Creating", totalCreations(1))
		expect.Contains(t, "message", keeptest.ReadyCondition(p.site).Message, "counts as gone only at "+end)
	})
}

// A record that disappears is reported as lost, and is created again only with Recreate.
func TestVanishedThing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProviderFixture(t)
		p.wantEnsure("Reconciled", totalCreations(1))

		// At first, the provider may just not show the new record in every lookup.
		p.recordVisible = false
		p.wantEnsure("Creating", totalCreations(1))
		p.wantDelete("Creating", totalDeletions(0))

		sleepPastCreateWait()
		p.wantEnsure("Lost", totalCreations(1))

		p.external.Recreate = true
		p.wantEnsure("Reconciled", totalCreations(2))

		// A lost record does not block Delete.
		p.recordVisible = false
		sleepPastCreateWait()
		p.wantDelete("Reconciled", totalDeletions(0))
	})
}

// A record also seems lost after a change of the credentials, so the status and the log warn of
// that.
func TestResourceInAnotherAccount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProviderFixture(t)
		p.wantEnsure("Reconciled", totalCreations(1))
		p.recordVisible = false
		sleepPastCreateWait()

		p.wantEnsure("Lost", totalCreations(1))
		expect.Contains(t, "message", keeptest.ReadyCondition(p.site).Message, "credentials or the name")

		var logged string
		keeptest.Must(t, p.external.Delete(keeptest.ContextLoggingTo(t, &logged), p.client, p.site, p.deleteRecord))
		expect.Contains(t, "log", logged, "Deleted nothing")
	})
}

// An optional record is switched off, and on again while the provider still shows it. If it then
// disappears, it is created again only if the provider had accepted a deletion.
//
// During a deletion, the condition carries a message until the provider accepts the request. Ensure
// can set the condition back to True only before that point, because an accepted deletion may still
// complete.
func TestResourceIsSwitchedOffAndOn(t *testing.T) {
	tests := map[string]struct {
		deleteErrs    []error
		wantRecreated bool
	}{
		"accepted":              {deleteErrs: []error{nil}, wantRecreated: true},
		"failed":                {deleteErrs: []error{keeptest.ErrTimeout}},
		"failed twice":          {deleteErrs: []error{keeptest.ErrTimeout, keeptest.ErrTimeout}},
		"refused":               {deleteErrs: []error{keeptest.ErrRateLimit}},
		"failed, then refused":  {deleteErrs: []error{keeptest.ErrTimeout, keeptest.ErrRateLimit}},
		"failed, then accepted": {deleteErrs: []error{keeptest.ErrTimeout, nil}, wantRecreated: true},
		"accepted, then failed": {deleteErrs: []error{nil, keeptest.ErrTimeout}, wantRecreated: true},
	}
	for name, tc := range tests {
		keeptest.RunInBubble(t, name, func(t *testing.T) {
			p := newProviderFixture(t)
			p.wantEnsure("Reconciled", totalCreations(1))
			for _, deleteErr := range tc.deleteErrs {
				err := keeptest.RunInStatus(t.Context(), p.client, p.site, func(ctx context.Context) error {
					return p.external.Delete(ctx, p.client, p.site, func(*string) error { return deleteErr })
				})
				expect.ErrorIs(t, "switching off", err, deleteErr)
			}
			p.wantEnsure("Reconciled", totalCreations(1))

			p.recordVisible = false
			sleepPastCreateWait()

			if tc.wantRecreated {
				p.wantEnsure("Reconciled", totalCreations(2))
			} else {
				p.wantEnsure("Lost", totalCreations(1))
			}
		})
	}
}

// With Retain, Delete still waits for a pending creation, so that a later Site finds the record.
func TestRetainedThingIsAwaited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProviderFixture(t)
		p.external.Retain = true
		p.asynchronous = true
		p.wantEnsure("Creating", totalCreations(1))
		p.wantDelete("Creating", totalDeletions(0))

		p.recordVisible = true
		p.wantDelete("Reconciled", totalDeletions(0))

		// Once Ensure has seen the record, Delete needs no lookup.
		p.wantEnsure("Reconciled", totalCreations(1))
		p.findErr = keeptest.ErrBadToken
		p.wantDelete("Reconciled", totalDeletions(0))
	})
}

func TestFailedLookupProvesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProviderFixture(t)
		p.findErr = keeptest.ErrRateLimit
		p.wantEnsure("Retrying", totalCreations(0))
		p.wantDelete("Retrying", totalDeletions(0))

		// As an exception, a bad token does not block Delete if no creation was ever sent.
		p.findErr = keeptest.ErrBadToken
		p.wantDelete("Reconciled", totalDeletions(0))

		// After a creation it does, even when CreateWait has passed.
		p.findErr = nil
		p.asynchronous = true
		p.wantEnsure("Creating", totalCreations(1))
		sleepPastCreateWait()
		p.findErr = keeptest.ErrBadToken
		p.wantDelete("Retrying", totalDeletions(0))
	})
}

// A Site that is restored from a backup has no status, but the record that Find returns is its own.
func TestThingIsFoundWithoutAStatus(t *testing.T) {
	keeptest.RunInBubble(t, "Delete removes it", func(t *testing.T) {
		p := newProviderFixture(t)
		p.recordVisible = true

		p.wantDelete("Reconciled", totalDeletions(1))
	})
	keeptest.RunInBubble(t, "Ensure remembers it", func(t *testing.T) {
		p := newProviderFixture(t)
		p.recordVisible = true
		p.wantEnsure("Reconciled", totalCreations(0))

		p.recordVisible = false
		sleepPastCreateWait()
		p.wantEnsure("Lost", totalCreations(0))
	})
}

// Known stands in for the condition if the operator created the record before it used External.
func TestThingOfAnEarlierRelease(t *testing.T) {
	keeptest.RunInBubble(t, "a bad token blocks Delete", func(t *testing.T) {
		p := newProviderFixture(t)
		p.external.Known = true
		p.findErr = keeptest.ErrBadToken

		p.wantDelete("Retrying", totalDeletions(0))
	})
	keeptest.RunInBubble(t, "a missing record is lost until Delete is called", func(t *testing.T) {
		p := newProviderFixture(t)
		p.external.Known = true

		p.wantEnsure("Lost", totalCreations(0))
		p.wantDelete("Reconciled", totalDeletions(0))
		p.wantEnsure("Reconciled", totalCreations(1))
	})
}

// Update discards an unsaved status, so Ensure must store at once that it has seen the record.
func TestConditionSurvivesAnUpdateOfTheObject(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProviderFixture(t)
		_, err := p.external.Ensure(t.Context(), p.client, p.site, p.createRecord)
		keeptest.Must(t, err)

		keeptest.Must(t, p.client.Update(t.Context(), p.site))

		p.recordVisible = false
		sleepPastCreateWait()
		p.wantEnsure("Lost", totalCreations(1))
	})
}

func TestOutdatedOrDeletedObjectCreatesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProviderFixture(t)
		outdated := keeptest.Clone(p.site)
		p.site.Finalizers = []string{"example.com/other"}
		keeptest.Must(t, p.client.Update(t.Context(), p.site))

		_, err := p.external.Ensure(t.Context(), p.client, outdated, p.createRecord)
		keeptest.WantConflict(t, err)
		expect.Equal(t, "conditions of the outdated copy", len(outdated.Status.Conditions), 0)

		keeptest.Must(t, p.client.Delete(t.Context(), p.site))
		p.wantEnsure("Retrying", totalCreations(0))
	})
}

func TestExternalRefusesBadInput(t *testing.T) {
	for wantErr, misconfigure := range map[string]func(*providerFixture){
		`got ""`:          func(p *providerFixture) { p.external.Condition = "" },
		`got "Ready"`:     func(p *providerFixture) { p.external.Condition = "Ready" },
		`got "a b"`:       func(p *providerFixture) { p.external.Condition = "a b" },
		"needs Find":      func(p *providerFixture) { p.external.Find = nil },
		"a CreateWait":    func(p *providerFixture) { p.external.CreateWait = 0 },
		"or none":         func(p *providerFixture) { p.external.Cluster, p.external.NoCluster = &keep.ClusterID{}, false },
		"but has both":    func(p *providerFixture) { p.external.Cluster = &keep.ClusterID{} },
		"and IDOf":        func(p *providerFixture) { p.external.FindAll = new(twinHost).findAll },
		"with conditions": func(p *providerFixture) { p.site = nil },
	} {
		keeptest.RunInBubble(t, wantErr, func(t *testing.T) {
			p := newProviderFixture(t)
			misconfigure(p)

			_, ensureErr := p.external.Ensure(t.Context(), p.client, p.site, p.createRecord)
			deleteErr := p.external.Delete(t.Context(), p.client, p.site, p.deleteRecord)

			keeptest.WantError(t, ensureErr, wantErr)
			keeptest.WantError(t, deleteErr, wantErr)
			expect.Equal(t, "requests to the provider", p.creations+p.deletions, 0)
		})
	}
}

// Ensure and Delete return the errors of the provider as they are, without wrapping them.
func TestErrorsOfTheProviderReachTheCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		p := newProviderFixture(t)
		p.external.Find = func() (*string, error) {
			if p.findErr != nil {
				return new("empty"), p.findErr // many clients return a value with an error
			}
			return p.findRecord()
		}
		breakLookups := func() error {
			p.recordVisible, p.findErr = true, keeptest.ErrTimeout
			return nil
		}
		wantUnwrapped := func(what string, got, want error) {
			if got != want {
				t.Errorf("%s: got the error %v, want exactly %v", what, got, want)
			}
		}

		record, err := p.external.Ensure(ctx, p.client, p.site, breakLookups)
		wantUnwrapped("lookup after a creation", err, keeptest.ErrTimeout)
		expect.Equal(t, "record after a failed lookup", record, nil)

		p.findErr = nil
		err = p.external.Delete(ctx, p.client, p.site, func(*string) error { return keeptest.ErrBadToken })
		wantUnwrapped("deletion", err, keeptest.ErrBadToken)

		err = p.external.Delete(ctx, p.client, p.site, func(*string) error { return breakLookups() })
		wantUnwrapped("lookup after a deletion", err, keeptest.ErrTimeout)

		// A nil callback is reported before the lookup can fail.
		_, err = p.external.Ensure(ctx, p.client, p.site, nil)
		keeptest.WantError(t, err, "a function that creates")
		keeptest.WantError(t, p.external.Delete(ctx, p.client, p.site, nil), "or deletes")
	})
}

// Delete sets its condition only in memory for a Known record, and again when it gives up on that
// record. Both versions must be valid, or the server would reject the next status write.
func TestConditionsThatNeedNoRequestAreValid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProviderFixture(t)
		p.site.CreationTimestamp = metav1.Now()
		p.external.Known = true

		for _, reason := range []string{"Creating", "Reconciled"} { // during CreateWait, and after it
			err := p.external.Delete(t.Context(), p.client, p.site, p.deleteRecord)

			keeptest.WantReason(t, err, reason)
			problems := metav1validation.ValidateConditions(p.site.Status.Conditions, nil)
			expect.ErrorIs(t, "validation for "+reason, problems.ToAggregate(), nil)
			sleepPastCreateWait()
		}
	})
}
