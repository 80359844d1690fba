// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests check that a deletion neither leaks an external resource in silence, nor hangs without
// a way out. mailOperator manages one mailbox for a Site, with the token from a Secret.

// The annotation is stored in clusters. It must not change with the token, and there is no label.
func TestRecordIsStoredData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMailOperator(t, nil)
		m.wantReason("Reconciled")
		expect.Equal(t, "annotations", m.site.Annotations, map[string]string{recordAnnotation: "cd39f4b5/8a9ee316/"})
		expect.Equal(t, "labels", len(m.site.Labels), 0)

		before := clone(m.site)
		m.setToken("main-2")
		m.wantReason("Reconciled")
		m.wantUnchanged(before)

		// The value of 0.24.0 has a third part, which an upgrade leaves alone.
		m.annotate(recordAnnotation, "cd39f4b5/8a9ee316/325a55c7")
		before = clone(m.site)
		time.Sleep(2 * time.Hour)
		m.wantReason("Reconciled")
		m.wantUnchanged(before)
	})
}

func TestDeletionWaitsForAMissingSecret(t *testing.T) {
	histories := map[string]func(*mailOperator){
		"forced out":   func(*mailOperator) {},
		"not restored": func(m *mailOperator) { m.restore(m.site, "blog") },
		"only the condition": func(m *mailOperator) {
			m.patchAsUser(m.site, `{"metadata":{"annotations":null}}`)
		},
	}
	for name, history := range histories {
		block := func(m *mailOperator) string {
			m.wantReason("Reconciled")
			history(m)
			m.forceOut(secretNamed("token"))
			m.startDeletingSite()
			return m.wantReason("SecretMissing")
		}

		t.Run(name+", then created again", func(t *testing.T) {
			runWithAndWithoutPlace(t, func(_ *testing.T, m *mailOperator) {
				block(m)
				m.createSecret()
				m.wantDeletionEnds(0)
			})
		})
		t.Run(name+", then forgotten", func(t *testing.T) {
			runWithAndWithoutPlace(t, func(_ *testing.T, m *mailOperator) {
				m.runCommandIn(block(m))
				m.wantDeletionEnds(1)
			})
		})
	}
}

func TestRestoredObjectWaitsForAValidToken(t *testing.T) {
	runWithAndWithoutPlace(t, func(t *testing.T, m *mailOperator) {
		m.wantReason("Reconciled")
		m.restore(m.site, "blog")
		m.setToken("revoked")
		m.startDeletingSite()

		expect.Contains(t, "message", m.wantReason("Retrying"), "forget."+recordAnnotation+"=")
		m.setToken("main-2")
		m.wantDeletionEnds(0)
	})
}

func TestEmptyLookupElsewhereEndsNoDeletion(t *testing.T) {
	changes := map[string]func(m *mailOperator, isWrong bool){
		"account": func(m *mailOperator, isWrong bool) {
			m.setToken(map[bool]string{true: "other-1", false: "main-2"}[isWrong])
		},
		"cluster name": func(m *mailOperator, isWrong bool) { m.prefix = map[bool]string{true: "other."}[isWrong] },
	}
	for name, change := range changes {
		for _, isRestored := range []bool{false, true} {
			runInBubble(t, fmt.Sprintf("%s, restored=%t", name, isRestored), func(t *testing.T) {
				m := newMailOperator(t, nil)
				m.wantReason("Reconciled")
				if isRestored {
					m.restore(m.site, "blog")
				}
				sleepPastCreateWait()

				change(m, true)
				m.wantReason("Lost")
				m.startDeletingSite()
				expect.Contains(t, "message", m.wantReason("Lost"), "change them back")

				change(m, false)
				m.wantDeletionEnds(0)
				expect.Equal(t, "creations", m.host.creations, 1)
			})
		}
	}
}

func TestObjectWithoutAResourceCanBeDeleted(t *testing.T) {
	problems := map[string]func(*mailOperator){
		"no Secret":     func(m *mailOperator) { m.forceOut(secretNamed("token")) },
		"revoked token": func(m *mailOperator) { m.setToken("revoked") },
		"outage":        func(m *mailOperator) { m.host.findErr = errTimeout },
	}
	for name, cause := range problems {
		t.Run(name, func(t *testing.T) {
			runWithAndWithoutPlace(t, func(_ *testing.T, m *mailOperator) {
				cause(m)
				_ = m.reconcile() // fails or waits, depending on the problem
				m.deleteAsUser(m.site)
				if name == "outage" {
					m.wantReason("Retrying")
					sleepPastCreateWait()
				}

				m.wantDeletionEnds(0)
			})
		})
	}
}

func TestRetainGetsPastEveryWait(t *testing.T) {
	problems := map[string]func(*mailOperator){
		"no Secret":     func(m *mailOperator) { m.forceOut(secretNamed("token")) },
		"revoked token": func(m *mailOperator) { m.setToken("revoked") },
		"other account": func(m *mailOperator) { m.setToken("other-1") },
	}
	for name, cause := range problems {
		t.Run(name+", from the start", func(t *testing.T) {
			runWithAndWithoutPlace(t, func(_ *testing.T, m *mailOperator) {
				m.retain = true
				m.wantReason("Reconciled")
				cause(m)
				m.startDeletingSite()
				if m.plain && name == "no Secret" { // only External.FinalizerUsing knows about Retain
					m.runCommandIn(m.wantReason("SecretMissing"))
				}
				m.wantDeletionEnds(1)
			})
		})
		runInBubble(t, name+", during the deletion", func(t *testing.T) {
			m := newMailOperator(t, nil)
			m.wantReason("Reconciled")
			cause(m)
			m.startDeletingSite()
			wantError(t, m.reconcile(), "give the resource up")

			m.retain = true
			m.wantDeletionEnds(1)
		})
	}
}

func TestAcceptedCreationIsNeverRepeated(t *testing.T) {
	for _, hasConflict := range []bool{false, true} {
		t.Run(fmt.Sprint("conflict=", hasConflict), func(t *testing.T) {
			runWithAndWithoutPlace(t, func(t *testing.T, m *mailOperator) {
				m.host.suffix = "-changed"
				if hasConflict {
					m.onCreate = func() { m.patchAsUser(clone(m.site), `{"metadata":{"labels":{"a":"b"}}}`) }
					wantConflict(t, m.reconcile())
				}
				m.wantReason("Creating")

				for range 2 {
					sleepPastCreateWait()
					m.wantReason("NotShown")
				}
				expect.Equal(t, "creations", m.host.creations, 1)

				m.startDeletingSite()
				m.runCommandIn(m.wantReason("NotShown"))
				m.wantDeletionEnds(1)
			})
		})
	}
}

// A person sets forget and then deletes the object. A reconcile in between must not undo that.
func TestForgetSurvivesAReconcile(t *testing.T) {
	runWithAndWithoutPlace(t, func(_ *testing.T, m *mailOperator) {
		m.wantReason("Reconciled")
		m.annotate(recordAnnotation, "forget")
		m.wantReason("Reconciled")

		m.startDeletingSite()
		m.wantDeletionEnds(1)
	})
}

func TestForgottenResourceIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMailOperator(t, nil)
		m.wantReason("Reconciled")
		m.setToken("revoked")
		m.startDeletingSite()
		m.runCommandIn(m.wantReason("Retrying"))

		m.wantDeletionEnds(1)
		expect.Equal(t, "events", m.events, []string{"Forgotten"})
	})
}

func TestForgetReplacesALostResource(t *testing.T) {
	runWithAndWithoutPlace(t, func(t *testing.T, m *mailOperator) {
		m.wantReason("Reconciled")
		clear(m.host.mailboxes)
		sleepPastCreateWait()

		m.runCommandIn(m.wantReason("Lost"))
		m.wantReason("Reconciled")
		expect.Equal(t, "creations", m.host.creations, 2)

		m.startDeletingSite()
		m.wantDeletionEnds(0)
	})
}

// A renamed copy has the annotation of its original, but not its resource. It may be a restore that
// has gone wrong, so it gets an empty resource only on request.
func TestCloneNeedsOneCommand(t *testing.T) {
	runWithAndWithoutPlace(t, func(t *testing.T, m *mailOperator) {
		m.wantReason("Reconciled")
		original := m.site

		m.restore(original, "clone")
		m.annotate("adopt."+recordAnnotation, "a/b") // as after kubectl annotate --all
		message := m.wantReason("Copied")
		expect.Equal(t, "creations before the command", m.host.creations, 1)
		m.runCommandIn(message)
		m.wantReason("Reconciled")
		expect.Equal(t, "creations", m.host.creations, 2)

		// The command does not carry over to a copy of the copy, whose deletion harms neither resource.
		m.restore(m.site, "unused")
		m.wantReason("Copied")
		m.startDeletingSite()
		m.wantDeletionEnds(2)

		m.recreate = true
		m.restore(original, "without-data")
		m.wantReason("Reconciled")
	})
}

// A restored object finds its resource, and gets no empty one if that is gone.
func TestRestore(t *testing.T) {
	runWithAndWithoutPlace(t, func(t *testing.T, m *mailOperator) {
		m.wantReason("Reconciled")
		m.restore(m.site, "blog")
		m.wantReason("Reconciled")
		expect.Equal(t, "creations", m.host.creations, 1)

		m.restore(m.site, "blog")
		clear(m.host.mailboxes)
		m.wantReason("Lost")
	})
}

// In a namespace's deletion, the Secret goes as soon as it is released, and cannot come back. If the
// removal of the object's own finalizer then fails, the retry must not need the Secret.
func TestFinishedCleanUpNeedsNoSecret(t *testing.T) {
	endings := map[string]func(*mailOperator){
		"deletion works": func(*mailOperator) {},
		"deletion works, but reports a failure": func(m *mailOperator) {
			m.host.deleteErr = errTimeout
			m.wantReason("Retrying")
			sleepPastCreateWait()
		},
		"Retain is set late": func(m *mailOperator) { m.retain = true },
	}
	for name, prepare := range endings {
		t.Run(name, func(t *testing.T) {
			runWithAndWithoutPlace(t, func(t *testing.T, m *mailOperator) {
				m.wantReason("Reconciled")
				m.deleteAsUser(secretNamed("token"))
				m.startDeletingSite()
				prepare(m)

				m.beforeNext("patch Secret token", func() { m.patchAsUser(clone(m.site), `{"metadata":{"labels":{"a":"b"}}}`) })
				wantConflict(t, m.reconcile())
				m.wantGone(secretNamed("token"))

				m.wantDeletionEnds(map[bool]int{true: 1}[m.retain])
			})
		})
	}
}

// The same holds if the cleanup finds nothing to delete, and only the condition records a resource.
// The cleanup changes that condition in memory, but the conflict keeps it from being stored.
func TestWrittenOffResourceNeedsNoSecret(t *testing.T) {
	runWithAndWithoutPlace(t, func(t *testing.T, m *mailOperator) {
		m.host.createErr = errTimeout
		m.wantReason("Retrying")
		sleepPastCreateWait()
		m.deleteAsUser(secretNamed("token"))
		m.startDeletingSite()

		m.beforeNext("patch Secret token", func() { m.patchAsUser(clone(m.site), `{"metadata":{"labels":{"a":"b"}}}`) })
		wantConflict(t, m.reconcile())
		m.wantGone(secretNamed("token"))

		m.wantDeletionEnds(0)
	})
}

// The resource does not make the missing Secret of an unrelated finalizer block the deletion.
func TestUnrelatedFinalizerDoesNotWait(t *testing.T) {
	runWithAndWithoutPlace(t, func(t *testing.T, m *mailOperator) {
		m.wantReason("Reconciled")
		useTypo := func(ctx context.Context) error {
			return onlyError(keep.FinalizerUsing(ctx, m.fixture, m.site, "example.com/dns", secretNamed("typo"), failWithTimeout))
		}
		must(t, m.runInStatus(useTypo))
		m.startDeletingSite()

		must(t, m.runInStatus(useTypo))
		m.wantDeletionEnds(0)
	})
}

// A program's own conditions can look exactly like those of External.
func TestOtherConditionsBlockNoDeletion(t *testing.T) {
	runWithAndWithoutPlace(t, func(t *testing.T, m *mailOperator) {
		m.forceOut(secretNamed("token"))
		m.wantReason("SecretMissing")
		m.site.Status.Conditions = append(m.site.Status.Conditions,
			metav1.Condition{Type: "Zone", Status: "True", Reason: "Found"},
			metav1.Condition{Type: "Order", Status: "Unknown", Reason: "Sent"})
		must(t, m.Client.Status().Update(t.Context(), m.site))

		m.deleteAsUser(m.site)
		m.wantDeletionEnds(0)
	})
}

// A loss that was seen in the right place still counts after the account has changed.
func TestLostThenMoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMailOperator(t, nil)
		m.wantReason("Reconciled")
		clear(m.host.mailboxes)
		sleepPastCreateWait()
		m.wantReason("Lost")

		m.setToken("other-1")
		m.startDeletingSite()
		m.wantDeletionEnds(0)
	})
}

func TestStatusListsFewFinalizers(t *testing.T) {
	f := newFixture(t)
	f.patchAsUser(f.site, `{"metadata":{"finalizers":["x/a","x/b","x/c","x/d","x/e","x/f","x/g"]}}`)
	f.startDeletingSite()

	must(t, f.runInStatus(func(context.Context) error { return nil }))

	expect.Contains(t, "message", readyCondition(f.site).Message, "x/a, x/b, x/c, x/d, x/e and 2 more")
}
