// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cleanup_test

import (
	"context"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests check that a missing Secret neither skips a clean-up, nor blocks one that can run.

func TestLostSecretSkipsNoCleanUp(t *testing.T) {
	for wayOut, want := range map[string][]string{"restore": {"a"}, "give up": nil} {
		t.Run(wayOut, func(t *testing.T) {
			f := newSecretUserFixture(t)
			keeptest.Must(t, f.reconcileUsing("a"))
			keeptest.Must(t, client.AddFinalizer(t.Context(), f, nil, f.site, unrelatedFinalizer))
			secret := keeptest.SecretNamed("a")
			keeptest.Reload(t, f, secret)
			keeptest.Must(t, client.RemoveFinalizer(t.Context(), f, nil, secret, usedByBlogFinalizer))
			keeptest.Must(t, f.Delete(t.Context(), secret))
			keeptest.Must(t, f.Delete(t.Context(), f.site))

			err := f.reconcileUsing("a")
			if wantSecretMissing(t, err, "Stalled"); err == nil {
				return
			}

			if wayOut == "restore" {
				keeptest.Must(t, f.Create(t.Context(), secretWithToken("a")))
			} else {
				keeptest.RunLastCommand(t, f, f.site, err.Error())
			}
			keeptest.Must(t, f.reconcileUsing("a"))
			expect.Equal(t, "finalizers of the Site", f.site.Finalizers, []string{unrelatedFinalizer})
			f.wantCleanUpsWith(want...)
		})
	}
}

// A new object gets no finalizer without its Secret, but one that has merely lost it gets it back.
func TestReplacedUserGetsItsFinalizerWithoutTheSecret(t *testing.T) {
	keeptest.RunInBubble(t, "kubectl replace", func(t *testing.T) {
		m := keeptest.NewMailOperator(t, nil)
		m.Plain = true
		m.WantReason("Reconciled")
		m.ForceOut(keeptest.SecretNamed("token"))
		m.PatchAsUser(m.Site, keeptest.RemoveFinalizers)

		m.WantReason("SecretMissing")
		expect.Equal(t, "finalizers", m.Site.Finalizers, []string{keeptest.MailboxFinalizer})
	})
}

func TestRetainEndsAfterTheSecretIsLost(t *testing.T) {
	keeptest.RunWithAndWithoutPlace(t, func(_ *testing.T, m *keeptest.MailOperator) {
		m.Retain = true
		m.WantReason("Reconciled")
		m.ForceOut(keeptest.SecretNamed("token"))
		m.Retain = false
		m.StartDeletingSite()

		m.WantReason("SecretMissing")
		m.CreateSecret()
		m.WantDeletionEnds(0)
	})
}

// twoCleanUps reconciles a Site with two independent finalizers, which use the Secrets "a" and "b".
type twoCleanUps struct {
	*keeptest.Fixture
	secondErr error
	finished  []string // the token of each clean-up that has succeeded
}

// newTwoCleanUps returns a Site that has both finalizers, and is being deleted.
func newTwoCleanUps(t *testing.T) *twoCleanUps {
	f := &twoCleanUps{Fixture: keeptest.NewFixture(t)}
	f.PatchAsUser(f.Site, keeptest.RemoveFinalizers)
	f.CreateAsUser(secretWithToken("a"))
	f.CreateAsUser(secretWithToken("b"))
	keeptest.Must(t, f.reconcile())
	f.StartDeletingSite()
	return f
}

func (f *twoCleanUps) reconcile() error {
	f.Reload(f.Site)
	return f.RunInStatus(func(ctx context.Context) error {
		use := func(name string, result error) error {
			secret := keeptest.SecretNamed(name)
			return keeptest.OnlyError(keep.FinalizerUsing(ctx, f.Fixture, f.Site, "example.com/"+name, secret, func() error {
				if result == nil {
					f.finished = append(f.finished, string(secret.Data["token"]))
				}
				return result
			}))
		}
		if err := use("a", nil); err != nil {
			return err
		}
		return use("b", f.secondErr)
	})
}

// The first Secret disappears once its own clean-up has finished, as in a namespace's deletion.
func TestLaterCleanUpDoesNotWaitForAReleasedSecret(t *testing.T) {
	for _, annotations := range []string{"stored", "denied", "overwritten"} {
		t.Run("annotations are "+annotations, func(t *testing.T) {
			f := newTwoCleanUps(t)
			f.DeleteAsUser(keeptest.SecretNamed("a"))
			if annotations == "denied" {
				f.DenyAnnotations()
			}
			f.secondErr = keeptest.ErrTimeout
			keeptest.WantError(t, f.reconcile(), "timeout")
			f.WantGone(keeptest.SecretNamed("a"))
			if annotations == "overwritten" {
				f.PatchAsUser(f.Site, keeptest.RemoveAnnotations)
			}

			f.secondErr = nil
			keeptest.Must(t, f.reconcile())

			f.WantGone(f.Site)
			expect.Equal(t, "clean-ups", f.finished, []string{"a", "b"})
		})
	}
}

// If a person has removed the first finalizer, nothing shows whether the calls are nested. The second
// clean-up waits, but can still be made to run.
func TestIndependentCleanUpRunsOnRequest(t *testing.T) {
	f := newTwoCleanUps(t)
	f.PatchAsUser(keeptest.SecretNamed("a"), keeptest.RemoveFinalizers)
	f.DeleteAsUser(keeptest.SecretNamed("a"))
	wantSecretMissing(t, f.reconcile(), "Stalled")
	keeptest.RunLastCommand(t, f.Client, f.Site, keeptest.ReadyCondition(f.Site).Message)

	wantSecretMissing(t, f.reconcile(), "Stalled")
	upToFirstCommand, _, _ := strings.Cut(keeptest.ReadyCondition(f.Site).Message, "; or leave behind")
	keeptest.RunLastCommand(t, f.Client, f.Site, upToFirstCommand)

	keeptest.Must(t, f.reconcile())
	f.WantGone(f.Site)
	expect.Equal(t, "clean-ups", f.finished, []string{"b"})
}
