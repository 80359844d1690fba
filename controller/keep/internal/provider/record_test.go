// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package provider_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests check that a deletion neither leaks an external resource in silence, nor hangs without
// a way out. MailOperator manages one mailbox for a Site, with the token from a Secret.

// The annotation is stored in clusters. It must not change with the token, and there is no label.
func TestRecordIsStoredData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := keeptest.NewMailOperator(t, nil)
		m.WantReason("Reconciled")
		expect.Equal(t, "annotations", m.Site.Annotations, map[string]string{keeptest.RecordAnnotation: "cd39f4b5/8a9ee316/"})
		expect.Equal(t, "labels", len(m.Site.Labels), 0)

		before := keeptest.Clone(m.Site)
		m.SetToken("main-2")
		m.WantReason("Reconciled")
		m.WantUnchanged(before)

		// The value of 0.24.0 has a third part, which an upgrade leaves alone.
		m.Annotate(keeptest.RecordAnnotation, "cd39f4b5/8a9ee316/325a55c7")
		before = keeptest.Clone(m.Site)
		time.Sleep(2 * time.Hour)
		m.WantReason("Reconciled")
		m.WantUnchanged(before)
	})
}

func TestDeletionWaitsForAMissingSecret(t *testing.T) {
	histories := map[string]func(*keeptest.MailOperator){
		"forced out":   func(*keeptest.MailOperator) {},
		"not restored": func(m *keeptest.MailOperator) { m.Restore(m.Site, "blog") },
		"only the condition": func(m *keeptest.MailOperator) {
			m.PatchAsUser(m.Site, `{"metadata":{"annotations":null}}`)
		},
	}
	for name, history := range histories {
		block := func(m *keeptest.MailOperator) string {
			m.WantReason("Reconciled")
			history(m)
			m.ForceOut(keeptest.SecretNamed("token"))
			m.StartDeletingSite()
			return m.WantReason("SecretMissing")
		}

		t.Run(name+", then created again", func(t *testing.T) {
			keeptest.RunWithAndWithoutPlace(t, func(_ *testing.T, m *keeptest.MailOperator) {
				block(m)
				m.CreateSecret()
				m.WantDeletionEnds(0)
			})
		})
		t.Run(name+", then forgotten", func(t *testing.T) {
			keeptest.RunWithAndWithoutPlace(t, func(_ *testing.T, m *keeptest.MailOperator) {
				m.RunCommandIn(block(m))
				m.WantDeletionEnds(1)
			})
		})
	}
}

func TestRestoredObjectWaitsForAValidToken(t *testing.T) {
	keeptest.RunWithAndWithoutPlace(t, func(t *testing.T, m *keeptest.MailOperator) {
		m.WantReason("Reconciled")
		m.Restore(m.Site, "blog")
		m.SetToken("revoked")
		m.StartDeletingSite()

		expect.Contains(t, "message", m.WantReason("Retrying"), "forget."+keeptest.RecordAnnotation+"=")
		m.SetToken("main-2")
		m.WantDeletionEnds(0)
	})
}

func TestEmptyLookupElsewhereEndsNoDeletion(t *testing.T) {
	changes := map[string]func(m *keeptest.MailOperator, isWrong bool){
		"account": func(m *keeptest.MailOperator, isWrong bool) {
			m.SetToken(map[bool]string{true: "other-1", false: "main-2"}[isWrong])
		},
		"cluster name": func(m *keeptest.MailOperator, isWrong bool) { m.Prefix = map[bool]string{true: "other."}[isWrong] },
	}
	for name, change := range changes {
		for _, isRestored := range []bool{false, true} {
			keeptest.RunInBubble(t, fmt.Sprintf("%s, restored=%t", name, isRestored), func(t *testing.T) {
				m := keeptest.NewMailOperator(t, nil)
				m.WantReason("Reconciled")
				if isRestored {
					m.Restore(m.Site, "blog")
				}
				sleepPastCreateWait()

				change(m, true)
				m.WantReason("Lost")
				m.StartDeletingSite()
				expect.Contains(t, "message", m.WantReason("Lost"), "change them back")

				change(m, false)
				m.WantDeletionEnds(0)
				expect.Equal(t, "creations", m.Host.Creations, 1)
			})
		}
	}
}

func TestObjectWithoutAResourceCanBeDeleted(t *testing.T) {
	problems := map[string]func(*keeptest.MailOperator){
		"no Secret":     func(m *keeptest.MailOperator) { m.ForceOut(keeptest.SecretNamed("token")) },
		"revoked token": func(m *keeptest.MailOperator) { m.SetToken("revoked") },
		"outage":        func(m *keeptest.MailOperator) { m.Host.FindErr = keeptest.ErrTimeout },
	}
	for name, cause := range problems {
		t.Run(name, func(t *testing.T) {
			keeptest.RunWithAndWithoutPlace(t, func(_ *testing.T, m *keeptest.MailOperator) {
				cause(m)
				_ = m.Reconcile() // fails or waits, depending on the problem
				m.DeleteAsUser(m.Site)
				if name == "outage" {
					m.WantReason("Retrying")
					sleepPastCreateWait()
				}

				m.WantDeletionEnds(0)
			})
		})
	}
}

func TestRetainGetsPastEveryWait(t *testing.T) {
	problems := map[string]func(*keeptest.MailOperator){
		"no Secret":     func(m *keeptest.MailOperator) { m.ForceOut(keeptest.SecretNamed("token")) },
		"revoked token": func(m *keeptest.MailOperator) { m.SetToken("revoked") },
		"other account": func(m *keeptest.MailOperator) { m.SetToken("other-1") },
	}
	for name, cause := range problems {
		t.Run(name+", from the start", func(t *testing.T) {
			keeptest.RunWithAndWithoutPlace(t, func(_ *testing.T, m *keeptest.MailOperator) {
				m.Retain = true
				m.WantReason("Reconciled")
				cause(m)
				m.StartDeletingSite()
				if m.Plain && name == "no Secret" { // only External.FinalizerUsing knows about Retain
					m.RunCommandIn(m.WantReason("SecretMissing"))
				}
				m.WantDeletionEnds(1)
			})
		})
		keeptest.RunInBubble(t, name+", during the deletion", func(t *testing.T) {
			m := keeptest.NewMailOperator(t, nil)
			m.WantReason("Reconciled")
			cause(m)
			m.StartDeletingSite()
			keeptest.WantError(t, m.Reconcile(), "give the resource up")

			m.Retain = true
			m.WantDeletionEnds(1)
		})
	}
}

func TestAcceptedCreationIsNeverRepeated(t *testing.T) {
	for _, hasConflict := range []bool{false, true} {
		t.Run(fmt.Sprint("conflict=", hasConflict), func(t *testing.T) {
			keeptest.RunWithAndWithoutPlace(t, func(t *testing.T, m *keeptest.MailOperator) {
				m.Host.Suffix = "-changed"
				if hasConflict {
					m.OnCreate = func() { m.PatchAsUser(keeptest.Clone(m.Site), `{"metadata":{"labels":{"a":"b"}}}`) }
					keeptest.WantConflict(t, m.Reconcile())
				}
				m.WantReason("Creating")

				for range 2 {
					sleepPastCreateWait()
					m.WantReason("NotShown")
				}
				expect.Equal(t, "creations", m.Host.Creations, 1)

				m.StartDeletingSite()
				m.RunCommandIn(m.WantReason("NotShown"))
				m.WantDeletionEnds(1)
			})
		})
	}
}

// A person sets forget and then deletes the object. A reconcile in between must not undo that.
func TestForgetSurvivesAReconcile(t *testing.T) {
	keeptest.RunWithAndWithoutPlace(t, func(_ *testing.T, m *keeptest.MailOperator) {
		m.WantReason("Reconciled")
		m.Annotate(keeptest.RecordAnnotation, "forget")
		m.WantReason("Reconciled")

		m.StartDeletingSite()
		m.WantDeletionEnds(1)
	})
}

func TestForgottenResourceIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := keeptest.NewMailOperator(t, nil)
		m.WantReason("Reconciled")
		m.SetToken("revoked")
		m.StartDeletingSite()
		m.RunCommandIn(m.WantReason("Retrying"))

		m.WantDeletionEnds(1)
		expect.Equal(t, "events", m.Events, []string{"Forgotten"})
	})
}

func TestForgetReplacesALostResource(t *testing.T) {
	keeptest.RunWithAndWithoutPlace(t, func(t *testing.T, m *keeptest.MailOperator) {
		m.WantReason("Reconciled")
		clear(m.Host.Mailboxes)
		sleepPastCreateWait()

		m.RunCommandIn(m.WantReason("Lost"))
		m.WantReason("Reconciled")
		expect.Equal(t, "creations", m.Host.Creations, 2)

		m.StartDeletingSite()
		m.WantDeletionEnds(0)
	})
}

// A renamed copy has the annotation of its original, but not its resource. It may be a restore that
// has gone wrong, so it gets an empty resource only on request.
func TestCloneNeedsOneCommand(t *testing.T) {
	keeptest.RunWithAndWithoutPlace(t, func(t *testing.T, m *keeptest.MailOperator) {
		m.WantReason("Reconciled")
		original := m.Site

		m.Restore(original, "clone")
		m.Annotate("adopt."+keeptest.RecordAnnotation, "a/b") // as after kubectl annotate --all
		message := m.WantReason("Copied")
		expect.Equal(t, "creations before the command", m.Host.Creations, 1)
		m.RunCommandIn(message)
		m.WantReason("Reconciled")
		expect.Equal(t, "creations", m.Host.Creations, 2)

		// The command does not carry over to a copy of the copy, whose deletion harms neither resource.
		m.Restore(m.Site, "unused")
		m.WantReason("Copied")
		m.StartDeletingSite()
		m.WantDeletionEnds(2)

		m.Recreate = true
		m.Restore(original, "without-data")
		m.WantReason("Reconciled")
	})
}

// A restored object finds its resource, and gets no empty one if that is gone.
func TestRestore(t *testing.T) {
	keeptest.RunWithAndWithoutPlace(t, func(t *testing.T, m *keeptest.MailOperator) {
		m.WantReason("Reconciled")
		m.Restore(m.Site, "blog")
		m.WantReason("Reconciled")
		expect.Equal(t, "creations", m.Host.Creations, 1)

		m.Restore(m.Site, "blog")
		clear(m.Host.Mailboxes)
		m.WantReason("Lost")
	})
}

// In a namespace's deletion, the Secret goes as soon as it is released, and cannot come back. If the
// removal of the object's own finalizer then fails, the retry must not need the Secret.
func TestFinishedCleanUpNeedsNoSecret(t *testing.T) {
	endings := map[string]func(*keeptest.MailOperator){
		"deletion works": func(*keeptest.MailOperator) {},
		"deletion works, but reports a failure": func(m *keeptest.MailOperator) {
			m.Host.DeleteErr = keeptest.ErrTimeout
			m.WantReason("Retrying")
			sleepPastCreateWait()
		},
		"Retain is set late": func(m *keeptest.MailOperator) { m.Retain = true },
	}
	for name, prepare := range endings {
		t.Run(name, func(t *testing.T) {
			keeptest.RunWithAndWithoutPlace(t, func(t *testing.T, m *keeptest.MailOperator) {
				m.WantReason("Reconciled")
				m.DeleteAsUser(keeptest.SecretNamed("token"))
				m.StartDeletingSite()
				prepare(m)

				m.BeforeNext("patch Secret token", func() { m.PatchAsUser(keeptest.Clone(m.Site), `{"metadata":{"labels":{"a":"b"}}}`) })
				keeptest.WantConflict(t, m.Reconcile())
				m.WantGone(keeptest.SecretNamed("token"))

				m.WantDeletionEnds(map[bool]int{true: 1}[m.Retain])
			})
		})
	}
}

// The same holds if the cleanup finds nothing to delete, and only the condition records a resource.
// The cleanup changes that condition in memory, but the conflict keeps it from being stored.
func TestWrittenOffResourceNeedsNoSecret(t *testing.T) {
	keeptest.RunWithAndWithoutPlace(t, func(t *testing.T, m *keeptest.MailOperator) {
		m.Host.CreateErr = keeptest.ErrTimeout
		m.WantReason("Retrying")
		sleepPastCreateWait()
		m.DeleteAsUser(keeptest.SecretNamed("token"))
		m.StartDeletingSite()

		m.BeforeNext("patch Secret token", func() { m.PatchAsUser(keeptest.Clone(m.Site), `{"metadata":{"labels":{"a":"b"}}}`) })
		keeptest.WantConflict(t, m.Reconcile())
		m.WantGone(keeptest.SecretNamed("token"))

		m.WantDeletionEnds(0)
	})
}

// The resource does not make the missing Secret of an unrelated finalizer block the deletion.
func TestUnrelatedFinalizerDoesNotWait(t *testing.T) {
	keeptest.RunWithAndWithoutPlace(t, func(t *testing.T, m *keeptest.MailOperator) {
		m.WantReason("Reconciled")
		useTypo := func(ctx context.Context) error {
			_, err := keep.FinalizerUsing(ctx, m.Fixture, m.Site, "example.com/dns", keeptest.SecretNamed("typo"), keeptest.FailWithTimeout)
			return err
		}
		keeptest.Must(t, m.RunInStatus(useTypo))
		m.StartDeletingSite()

		keeptest.Must(t, m.RunInStatus(useTypo))
		m.WantDeletionEnds(0)
	})
}

// A program's own conditions can look exactly like those of External.
func TestOtherConditionsBlockNoDeletion(t *testing.T) {
	keeptest.RunWithAndWithoutPlace(t, func(t *testing.T, m *keeptest.MailOperator) {
		m.ForceOut(keeptest.SecretNamed("token"))
		m.WantReason("SecretMissing")
		m.Site.Status.Conditions = append(m.Site.Status.Conditions,
			metav1.Condition{Type: "Zone", Status: "True", Reason: "Found"},
			metav1.Condition{Type: "Order", Status: "Unknown", Reason: "Sent"})
		keeptest.Must(t, m.Client.Status().Update(t.Context(), m.Site))

		m.DeleteAsUser(m.Site)
		m.WantDeletionEnds(0)
	})
}

// A loss that was seen in the right place still counts after the account has changed.
func TestLostThenMoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := keeptest.NewMailOperator(t, nil)
		m.WantReason("Reconciled")
		clear(m.Host.Mailboxes)
		sleepPastCreateWait()
		m.WantReason("Lost")

		m.SetToken("other-1")
		m.StartDeletingSite()
		m.WantDeletionEnds(0)
	})
}

func TestStatusListsFewFinalizers(t *testing.T) {
	f := keeptest.NewFixture(t)
	f.PatchAsUser(f.Site, `{"metadata":{"finalizers":["x/a","x/b","x/c","x/d","x/e","x/f","x/g"]}}`)
	f.StartDeletingSite()

	keeptest.Must(t, f.RunInStatus(func(context.Context) error { return nil }))

	expect.Contains(t, "message", keeptest.ReadyCondition(f.Site).Message, "x/a, x/b, x/c, x/d, x/e and 2 more")
}
