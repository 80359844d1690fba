// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests check that a missing Secret neither skips a clean-up, nor blocks one that can run.

func TestLostSecretSkipsNoCleanUp(t *testing.T) {
	for wayOut, want := range map[string][]string{"restore": {"a"}, "give up": nil} {
		t.Run(wayOut, func(t *testing.T) {
			f := newSecretUserFixture(t)
			must(t, f.reconcileUsing("a"))
			must(t, client.AddFinalizer(t.Context(), f, nil, f.site, unrelatedFinalizer))
			secret := secretNamed("a")
			reload(t, f, secret)
			must(t, client.RemoveFinalizer(t.Context(), f, nil, secret, usedByBlogFinalizer))
			must(t, f.Delete(t.Context(), secret))
			must(t, f.Delete(t.Context(), f.site))

			err := f.reconcileUsing("a")
			if wantSecretMissing(t, err, "Stalled"); err == nil {
				return
			}

			if wayOut == "restore" {
				must(t, f.Create(t.Context(), secretWithToken("a")))
			} else {
				runLastCommand(t, f, f.site, err.Error())
			}
			must(t, f.reconcileUsing("a"))
			expect.Equal(t, "finalizers of the Site", f.site.Finalizers, []string{unrelatedFinalizer})
			f.wantCleanUpsWith(want...)
		})
	}
}

// A new object gets no finalizer without its Secret, but one that has merely lost it gets it back.
func TestReplacedUserGetsItsFinalizerWithoutTheSecret(t *testing.T) {
	runInBubble(t, "kubectl replace", func(t *testing.T) {
		m := newMailOperator(t, nil)
		m.plain = true
		m.wantReason("Reconciled")
		m.forceOut(secretNamed("token"))
		m.patchAsUser(m.site, removeFinalizers)

		m.wantReason("SecretMissing")
		expect.Equal(t, "finalizers", m.site.Finalizers, []string{mailboxFinalizer})
	})
}

func TestRetainEndsAfterTheSecretIsLost(t *testing.T) {
	runWithAndWithoutPlace(t, func(_ *testing.T, m *mailOperator) {
		m.retain = true
		m.wantReason("Reconciled")
		m.forceOut(secretNamed("token"))
		m.retain = false
		m.startDeletingSite()

		m.wantReason("SecretMissing")
		m.createSecret()
		m.wantDeletionEnds(0)
	})
}

// twoCleanUps reconciles a Site with two independent finalizers, which use the Secrets "a" and "b".
type twoCleanUps struct {
	*fixture
	secondErr error
	finished  []string // the token of each clean-up that has succeeded
}

// newTwoCleanUps returns a Site that has both finalizers, and is being deleted.
func newTwoCleanUps(t *testing.T) *twoCleanUps {
	f := &twoCleanUps{fixture: newFixture(t)}
	f.patchAsUser(f.site, removeFinalizers)
	f.createAsUser(secretWithToken("a"))
	f.createAsUser(secretWithToken("b"))
	must(t, f.reconcile())
	f.startDeletingSite()
	return f
}

func (f *twoCleanUps) reconcile() error {
	f.reload(f.site)
	return f.runInStatus(func(ctx context.Context) error {
		use := func(name string, result error) error {
			secret := secretNamed(name)
			return onlyError(keep.FinalizerUsing(ctx, f.fixture, f.site, "example.com/"+name, secret, func() error {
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
			f.deleteAsUser(secretNamed("a"))
			if annotations == "denied" {
				f.denyAnnotations()
			}
			f.secondErr = errTimeout
			wantError(t, f.reconcile(), "timeout")
			f.wantGone(secretNamed("a"))
			if annotations == "overwritten" {
				f.patchAsUser(f.site, removeAnnotations)
			}

			f.secondErr = nil
			must(t, f.reconcile())

			f.wantGone(f.site)
			expect.Equal(t, "clean-ups", f.finished, []string{"a", "b"})
		})
	}
}

// If a person has removed the first finalizer, nothing shows whether the calls are nested. The second
// clean-up waits, but can still be made to run.
func TestIndependentCleanUpRunsOnRequest(t *testing.T) {
	f := newTwoCleanUps(t)
	f.patchAsUser(secretNamed("a"), removeFinalizers)
	f.deleteAsUser(secretNamed("a"))
	wantSecretMissing(t, f.reconcile(), "Stalled")
	runLastCommand(t, f.Client, f.site, readyCondition(f.site).Message)

	wantSecretMissing(t, f.reconcile(), "Stalled")
	upToFirstCommand, _, _ := strings.Cut(readyCondition(f.site).Message, "; or leave behind")
	runLastCommand(t, f.Client, f.site, upToFirstCommand)

	must(t, f.reconcile())
	f.wantGone(f.site)
	expect.Equal(t, "clean-ups", f.finished, []string{"b"})
}
