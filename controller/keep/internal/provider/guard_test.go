// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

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
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests check that External stays safe if others interfere with its annotations, if a request
// fails at a bad moment, and if the program has left out a safeguard.

const removeAnnotations = `{"metadata":{"annotations":null}}`

// denyAnnotations makes the operator's patches of the Site's annotations fail, as a policy would.
func (f *fixture) denyAnnotations() {
	f.hooks["patch Site "+f.site.Name] = func() error {
		if strings.Contains(f.lastBody["patch"], `"annotations"`) {
			return errDenied
		}
		return nil
	}
}

// loseMailbox removes the mailbox at the provider, and returns the message of the resulting stall.
func (m *mailOperator) loseMailbox() string {
	m.t.Helper()
	clear(m.host.mailboxes)
	sleepPastCreateWait()
	return m.wantReason("Lost")
}

// Each case repeats the command after it has had its effect, as a tool that applies git would.
func TestForgetFitsOneLoss(t *testing.T) {
	sequels := map[string]func(m *mailOperator, command string){
		"a later loss": func(m *mailOperator, command string) {
			m.loseMailbox()
			m.runCommandIn(command)
			m.wantReason("Lost")
		},
		"a deletion": func(m *mailOperator, _ string) {
			m.startDeletingSite()
			m.wantDeletionEnds(0)
		},
		"a restore without the resource": func(m *mailOperator, _ string) {
			m.restore(m.site, "blog")
			m.loseMailbox()
		},
	}
	for name, sequel := range sequels {
		t.Run(name, func(t *testing.T) {
			runWithAndWithoutPlace(t, func(t *testing.T, m *mailOperator) {
				m.wantReason("Reconciled")
				command := m.loseMailbox()
				for range 2 {
					m.runCommandIn(command)
					m.wantReason("Reconciled")
				}

				sequel(m, command)
				expect.Equal(t, "creations", m.host.creations, 2)
			})
		})
	}
}

// A person gives up a resource, which then turns up again.
func TestForgetEndsWithTheLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMailOperator(t, nil)
		m.wantReason("Reconciled")
		sleepPastCreateWait()
		m.setToken("other-1")
		m.runCommandIn(m.wantReason("Lost"))

		m.setToken("main-2")
		m.wantReason("Reconciled")
		m.startDeletingSite()
		m.wantDeletionEnds(0)
	})
}

// The word forget, which 0.24.0 has told people to store, still protects a resource, but is no longer
// a permission to replace it.
func TestBareForget(t *testing.T) {
	start := func(t *testing.T) *mailOperator {
		m := newMailOperator(t, nil)
		m.wantReason("Reconciled")
		m.annotate(recordAnnotation, "forget")
		return m
	}

	runInBubble(t, "one event asks for its removal", func(t *testing.T) {
		m := start(t)
		m.wantReason("Reconciled")
		m.wantReason("Reconciled")
		expect.Equal(t, "events", m.events, []string{"Forgotten"})
		m.wantLogged("remove that annotation")
	})
	runInBubble(t, "a resource that is switched off stays", func(t *testing.T) {
		m := start(t)
		e, _ := m.external(m.reload(secretNamed("token")).(*corev1.Secret))
		must(t, e.Delete(m.ctx, m.fixture, m.site, func(*mailbox) error { return errors.New("it was deleted") }))
	})
	runInBubble(t, "a lost resource needs the new command", func(t *testing.T) {
		m := start(t)
		m.loseMailbox()
		m.restore(m.site, "blog")
		m.runCommandIn(m.wantReason("Lost"))
		m.wantReason("Reconciled")

		// The word did not apply to the new resource.
		m.startDeletingSite()
		m.wantDeletionEnds(0)
	})
}

// A single loss of the annotation, as with kubectl replace, is no fight, even for a new object.
func TestReplacedObjectGetsItsRecordBack(t *testing.T) {
	runWithAndWithoutPlace(t, func(t *testing.T, m *mailOperator) {
		m.wantReason("Reconciled")
		want := m.site.Annotations[recordAnnotation]
		m.patchAsUser(m.site, removeAnnotations)

		m.wantReason("Reconciled")
		expect.Equal(t, "the annotation", m.site.Annotations[recordAnnotation], want)
	})
}

// A parent may undo the annotation before the next write, which then fails with a conflict.
func TestFastParentDoesNotHoldUpACreation(t *testing.T) {
	runWithAndWithoutPlace(t, func(t *testing.T, m *mailOperator) {
		m.onRequest("status Site blog", func() error {
			if m.site.Annotations[recordAnnotation] != "" {
				m.patchAsUser(clone(m.site), removeAnnotations)
			}
			return nil
		})

		wantError(t, m.reconcile(), "object was modified")
		m.wantReason("Reconciled")
	})
}

func TestOverwrittenRecordStartsNoFight(t *testing.T) {
	runWithAndWithoutPlace(t, func(t *testing.T, m *mailOperator) {
		for range 2 {
			m.wantReason("Reconciled")
			m.patchAsUser(m.site, removeAnnotations)
		}
		before := clone(m.site)

		for range 3 {
			m.wantReason("Reconciled")
		}
		m.wantUnchanged(before)
		expect.Equal(t, "log lines", strings.Count(m.logged, "overwritten an annotation"), 1)

		time.Sleep(time.Hour + time.Second)
		m.wantReason("Reconciled")
		expect.Equal(t, "annotations after an hour", len(m.site.Annotations), 1)
	})
}

// The Secret goes as soon as it is released, and a conflict then forces a second reconcile.
func TestDeniedAnnotationsBlockNothing(t *testing.T) {
	runWithAndWithoutPlace(t, func(t *testing.T, m *mailOperator) {
		m.denyAnnotations()
		for range 3 {
			m.wantReason("Reconciled")
		}
		expect.Equal(t, "log lines", strings.Count(m.logged, "annotation was denied"), 1)

		m.deleteAsUser(secretNamed("token"))
		m.startDeletingSite()
		m.beforeNext("patch Secret token", func() { m.patchAsUser(clone(m.site), `{"metadata":{"labels":{"a":"b"}}}`) })
		wantConflict(t, m.reconcile())
		m.wantGone(secretNamed("token"))
		m.wantDeletionEnds(0)
	})
}

// A request to move the resource that stayed in place would undo a later move back.
func TestAdoptionIsAlwaysRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := newMailOperator(t, nil)
		old.wantReason("Reconciled")
		next := old.otherCluster("next")
		command := next.wantReason("OtherCluster")
		for range 2 {
			next.runCommandIn(command)
			next.wantReason("Reconciled")
			expect.Equal(t, "the request", next.site.Annotations["adopt."+recordAnnotation], "")
		}

		next.runCommandIn(command)
		next.denyAnnotations()
		wantError(t, next.reconcile(), "denied")
	})
}

// After a deletion that was never confirmed, an empty lookup is trusted only for an old resource.
func TestUnconfirmedDeletionOfANewResourceWaits(t *testing.T) {
	failures := map[string]func(*providerFixture){
		"timeout": func(p *providerFixture) {
			p.wantReconcile("Retrying", deleteWith(p, failWithTimeout))
		},
		"crash": func(p *providerFixture) {
			// Outside Status, nothing is stored after the request.
			wantError(p.t, onlyError(deleteWith(p, failWithTimeout)(p.t.Context(), p.site)), "timeout")
		},
	}
	for name, fail := range failures {
		for _, isNew := range []bool{true, false} {
			runInBubble(t, fmt.Sprintf("%s, new=%t", name, isNew), func(t *testing.T) {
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
		p.wantReconcile("Retrying", deleteWith(p, failWithTimeout))
		p.recordVisible = false

		result := p.wantDelete("Deleting", totalDeletions(0))
		expect.Equal(t, "RequeueAfter", result.RequeueAfter, 4*time.Second) // a stored time is rounded down
		time.Sleep(result.RequeueAfter)
		p.wantDelete("Reconciled", totalDeletions(0))
	})
}

// deleteWith returns work that calls Delete with remove.
func deleteWith(p *providerFixture, remove func() error) siteWork {
	return func(ctx context.Context, site *Site) (reconcile.Result, error) {
		return reconcile.Result{}, p.external.Delete(ctx, p.client, site, func(*string) error { return remove() })
	}
}

// The provider has confirmed the deletion, but a conflict keeps that from being stored.
func TestConfirmedDeletionDoesNotWaitAfterAConflict(t *testing.T) {
	runWithAndWithoutPlace(t, func(t *testing.T, m *mailOperator) {
		m.wantReason("Reconciled")
		m.startDeletingSite()
		m.onCleanUp = func() { m.patchAsUser(clone(m.site), `{"metadata":{"labels":{"a":"b"}}}`) }
		wantConflict(t, m.reconcile())

		m.wantDeletionEnds(0)
	})
}

func TestUndeclaredPlaceOrClusterCreatesNothingNew(t *testing.T) {
	for name, omit := range map[string]func(*keep.External[string]){
		"Place":   func(e *keep.External[string]) { e.NoPlace = false },
		"Cluster": func(e *keep.External[string]) { e.NoCluster = false },
	} {
		runInBubble(t, name, func(t *testing.T) {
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
		m := newMailOperator(t, nil)
		m.plain, m.host.createErr = true, errTimeout
		m.wantReason("Retrying")

		m.undeclared, m.host.createErr = true, nil
		sleepPastCreateWait()
		m.wantReason("Reconciled")

		clear(m.host.mailboxes)
		sleepPastCreateWait()
		m.recreate = true
		m.wantReason("Reconciled")

		m.startDeletingSite()
		expect.Contains(t, "message", m.wantReason("NotConfigured"), "sets Cluster or NoCluster")
		expect.Equal(t, "mailboxes", len(m.host.mailboxes), 1)

		m.undeclared = false
		m.wantDeletionEnds(0)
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

		prepareErr = errTimeout
		p.wantEnsure("Reconciled", totalCreations(1))
	})
}
