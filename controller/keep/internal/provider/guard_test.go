// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package provider_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests check that External stays safe if others interfere with its annotations, if a request
// fails at a bad moment, and if the program has left out a safeguard.

// loseMailbox removes the mailbox at the provider, and returns the message of the resulting stall.
func loseMailbox(m *keeptest.MailOperator) string {
	m.T.Helper()
	clear(m.Host.Mailboxes)
	sleepPastCreateWait()
	return m.WantReason("Lost")
}

// Each case repeats the command after it has had its effect, as a tool that applies git would.
func TestForgetFitsOneLoss(t *testing.T) {
	sequels := map[string]func(m *keeptest.MailOperator, command string){
		"a later loss": func(m *keeptest.MailOperator, command string) {
			loseMailbox(m)
			m.RunCommandIn(command)
			m.WantReason("Lost")
		},
		"a deletion": func(m *keeptest.MailOperator, _ string) {
			m.StartDeletingSite()
			m.WantDeletionEnds(0)
		},
		"a restore without the resource": func(m *keeptest.MailOperator, _ string) {
			m.Restore(m.Site, "blog")
			loseMailbox(m)
		},
	}
	for name, sequel := range sequels {
		t.Run(name, func(t *testing.T) {
			keeptest.RunWithAndWithoutPlace(t, func(t *testing.T, m *keeptest.MailOperator) {
				m.WantReason("Reconciled")
				command := loseMailbox(m)
				for range 2 {
					m.RunCommandIn(command)
					m.WantReason("Reconciled")
				}

				sequel(m, command)
				expect.Equal(t, "creations", m.Host.Creations, 2)
			})
		})
	}
}

// A person gives up a resource, which then turns up again.
func TestForgetEndsWithTheLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := keeptest.NewMailOperator(t, nil)
		m.WantReason("Reconciled")
		sleepPastCreateWait()
		m.SetToken("other-1")
		m.RunCommandIn(m.WantReason("Lost"))

		m.SetToken("main-2")
		m.WantReason("Reconciled")
		m.StartDeletingSite()
		m.WantDeletionEnds(0)
	})
}

// The word forget, which 0.24.0 has told people to store, still protects a resource, but is no longer
// a permission to replace it.
func TestBareForget(t *testing.T) {
	start := func(t *testing.T) *keeptest.MailOperator {
		m := keeptest.NewMailOperator(t, nil)
		m.WantReason("Reconciled")
		m.Annotate(keeptest.RecordAnnotation, "forget")
		return m
	}

	keeptest.RunInBubble(t, "one event asks for its removal", func(t *testing.T) {
		m := start(t)
		m.WantReason("Reconciled")
		m.WantReason("Reconciled")
		expect.Equal(t, "events", m.Events, []string{"Forgotten"})
		m.WantLogged("remove that annotation")
	})
	keeptest.RunInBubble(t, "a resource that is switched off stays", func(t *testing.T) {
		m := start(t)
		e, _ := m.External(m.Reload(keeptest.SecretNamed("token")).(*corev1.Secret))
		keeptest.Must(t, e.Delete(m.Context, m.Fixture, m.Site, func(*keeptest.Mailbox) error { return errors.New("it was deleted") }))
	})
	keeptest.RunInBubble(t, "a lost resource needs the new command", func(t *testing.T) {
		m := start(t)
		loseMailbox(m)
		m.Restore(m.Site, "blog")
		m.RunCommandIn(m.WantReason("Lost"))
		m.WantReason("Reconciled")

		// The word did not apply to the new resource.
		m.StartDeletingSite()
		m.WantDeletionEnds(0)
	})
}

// A single loss of the annotation, as with kubectl replace, is no fight, even for a new object.
func TestReplacedObjectGetsItsRecordBack(t *testing.T) {
	keeptest.RunWithAndWithoutPlace(t, func(t *testing.T, m *keeptest.MailOperator) {
		m.WantReason("Reconciled")
		want := m.Site.Annotations[keeptest.RecordAnnotation]
		m.PatchAsUser(m.Site, keeptest.RemoveAnnotations)

		m.WantReason("Reconciled")
		expect.Equal(t, "the annotation", m.Site.Annotations[keeptest.RecordAnnotation], want)
	})
}

// A parent may undo the annotation before the next write, which then fails with a conflict.
func TestFastParentDoesNotHoldUpACreation(t *testing.T) {
	keeptest.RunWithAndWithoutPlace(t, func(t *testing.T, m *keeptest.MailOperator) {
		m.OnRequest("status Site blog", func() error {
			if m.Site.Annotations[keeptest.RecordAnnotation] != "" {
				m.PatchAsUser(keeptest.Clone(m.Site), keeptest.RemoveAnnotations)
			}
			return nil
		})

		keeptest.WantError(t, m.Reconcile(), "object was modified")
		m.WantReason("Reconciled")
	})
}

// The annotation is optional, and is restored at most hourly, because a policy or a parent may
// refuse it.
func TestOverwrittenRecordStartsNoFight(t *testing.T) {
	keeptest.RunWithAndWithoutPlace(t, func(t *testing.T, m *keeptest.MailOperator) {
		for range 2 {
			m.WantReason("Reconciled")
			m.PatchAsUser(m.Site, keeptest.RemoveAnnotations)
		}
		before := keeptest.Clone(m.Site)

		for range 3 {
			m.WantReason("Reconciled")
		}
		m.WantUnchanged(before)
		expect.Equal(t, "log lines", strings.Count(m.Logged, "overwritten an annotation"), 1)

		time.Sleep(time.Hour + time.Second)
		m.WantReason("Reconciled")
		expect.Equal(t, "annotations after an hour", len(m.Site.Annotations), 1)
	})
}

// The Secret goes as soon as it is released, and a conflict then forces a second reconcile.
func TestDeniedAnnotationsBlockNothing(t *testing.T) {
	keeptest.RunWithAndWithoutPlace(t, func(t *testing.T, m *keeptest.MailOperator) {
		m.DenyAnnotations()
		for range 3 {
			m.WantReason("Reconciled")
		}
		expect.Equal(t, "log lines", strings.Count(m.Logged, "annotation was denied"), 1)

		m.DeleteAsUser(keeptest.SecretNamed("token"))
		m.StartDeletingSite()
		m.BeforeNext("patch Secret token", func() { m.PatchAsUser(keeptest.Clone(m.Site), `{"metadata":{"labels":{"a":"b"}}}`) })
		keeptest.WantConflict(t, m.Reconcile())
		m.WantGone(keeptest.SecretNamed("token"))
		m.WantDeletionEnds(0)
	})
}

// A request to move the resource that stayed in place would undo a later move back.
func TestAdoptionIsAlwaysRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := keeptest.NewMailOperator(t, nil)
		old.WantReason("Reconciled")
		next := otherCluster(old, "next")
		command := next.WantReason("OtherCluster")
		for range 2 {
			next.RunCommandIn(command)
			next.WantReason("Reconciled")
			expect.Equal(t, "the request", next.Site.Annotations["adopt."+keeptest.RecordAnnotation], "")
		}

		next.RunCommandIn(command)
		next.DenyAnnotations()
		keeptest.WantError(t, next.Reconcile(), "denied")
	})
}

// After a deletion that was never confirmed, an empty lookup is trusted only for an old resource.
func TestUnconfirmedDeletionOfANewResourceWaits(t *testing.T) {
	failures := map[string]func(*providerFixture){
		"timeout": func(p *providerFixture) {
			p.wantReconcile("Retrying", deleteWith(p, keeptest.FailWithTimeout))
		},
		"crash": func(p *providerFixture) {
			// Outside Status, nothing is stored after the request.
			keeptest.WantError(p.t, keeptest.OnlyError(deleteWith(p, keeptest.FailWithTimeout)(p.t.Context(), p.site)), "timeout")
		},
	}
	for name, fail := range failures {
		for _, isNew := range []bool{true, false} {
			keeptest.RunInBubble(t, fmt.Sprintf("%s, new=%t", name, isNew), func(t *testing.T) {
				p := newProviderFixture(t)
				p.wantEnsure("Reconciled", totalCreations(1))
				if !isNew {
					sleepPastCreateWait()
				}
				fail(p)

				p.recordVisible = false
				if !isNew {
					p.wantDelete("Reconciled", totalDeletions(0))
					return
				}
				p.wantDelete("Deleting", totalDeletions(0))
				p.wantEnsure("Deleting", totalCreations(1))

				p.recordVisible = true
				p.wantDelete("Reconciled", totalDeletions(1))
			})
		}
	}
}

// The generated fault tests wait only a little longer than CreateWait.
func TestUnconfirmedDeletionEndsWithCreateWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProviderFixture(t)
		p.external.CreateWait = 3 * time.Second
		p.wantEnsure("Reconciled", totalCreations(1))
		p.wantReconcile("Retrying", deleteWith(p, keeptest.FailWithTimeout))
		p.recordVisible = false

		result := p.wantDelete("Deleting", totalDeletions(0))
		expect.Equal(t, "RequeueAfter", result.RequeueAfter, 4*time.Second) // a stored time is rounded down
		time.Sleep(result.RequeueAfter)
		p.wantDelete("Reconciled", totalDeletions(0))
	})
}

// deleteWith returns work that calls Delete with remove.
func deleteWith(p *providerFixture, remove func() error) keeptest.SiteWork {
	return func(ctx context.Context, site *keeptest.Site) (reconcile.Result, error) {
		return reconcile.Result{}, p.external.Delete(ctx, p.client, site, func(*string) error { return remove() })
	}
}

// The provider has confirmed the deletion, but a conflict keeps that from being stored.
func TestConfirmedDeletionDoesNotWaitAfterAConflict(t *testing.T) {
	keeptest.RunWithAndWithoutPlace(t, func(t *testing.T, m *keeptest.MailOperator) {
		m.WantReason("Reconciled")
		m.StartDeletingSite()
		m.OnCleanUp = func() { m.PatchAsUser(keeptest.Clone(m.Site), `{"metadata":{"labels":{"a":"b"}}}`) }
		keeptest.WantConflict(t, m.Reconcile())

		m.WantDeletionEnds(0)
	})
}

func TestUndeclaredPlaceOrClusterCreatesNothingNew(t *testing.T) {
	for name, omit := range map[string]func(*keep.External[string]){
		"Place":   func(e *keep.External[string]) { e.NoPlace = false },
		"Cluster": func(e *keep.External[string]) { e.NoCluster = false },
	} {
		keeptest.RunInBubble(t, name, func(t *testing.T) {
			p := newProviderFixture(t)
			omit(&p.external)
			p.wantEnsure("NotConfigured", totalCreations(0))
			p.wantDelete("Reconciled", totalDeletions(0))
		})
	}
}

// An object from before the upgrade goes on as it did, but destroys nothing, because it may be a copy
// in a restore drill.
func TestUndeclaredPlaceStopsNoExistingObject(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := keeptest.NewMailOperator(t, nil)
		m.Plain, m.Host.CreateErr = true, keeptest.ErrTimeout
		m.WantReason("Retrying")

		m.Undeclared, m.Host.CreateErr = true, nil
		sleepPastCreateWait()
		m.WantReason("Reconciled")

		clear(m.Host.Mailboxes)
		sleepPastCreateWait()
		m.Recreate = true
		m.WantReason("Reconciled")

		m.StartDeletingSite()
		expect.Contains(t, "message", m.WantReason("NotConfigured"), "sets Cluster or NoCluster")
		expect.Equal(t, "mailboxes", len(m.Host.Mailboxes), 1)

		m.Undeclared = false
		m.WantDeletionEnds(0)
	})
}

// Prepare runs only before a creation, and its failure starts no wait.
func TestPrepareComesBeforeTheRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProviderFixture(t)
		prepareErr := keep.Waiting("PasswordMissing", "there is no password")
		p.external.Prepare = func(context.Context) error { return prepareErr }
		p.wantEnsure("PasswordMissing", totalCreations(0))

		prepareErr = nil
		p.wantEnsure("Reconciled", totalCreations(1))

		prepareErr = keeptest.ErrTimeout
		p.wantEnsure("Reconciled", totalCreations(1))
	})
}
