// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cleanup_test

import (
	"context"
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests cover reconcilers that make two calls of Finalizer or FinalizerUsing. The fixture has
// one Site, and the Secrets "a" and "b", whose tokens equal their names.

// reconcileWithBothSecrets nests two calls as ExampleFinalizerUsing_twoSecrets does. The clean-up
// records the tokens that it gets, "ab" for both, and returns cleanUpErr. It also checks that the
// reconciler would do its ordinary work exactly while the Site is not being deleted.
func (f *secretUserFixture) reconcileWithBothSecrets(cleanUpErr error) error {
	keeptest.Reload(f.t, f, f.site)
	login, ca := keeptest.SecretNamed("a"), keeptest.SecretNamed("b")
	cleanUp := func() error {
		f.cleanUps = append(f.cleanUps, string(login.Data["token"])+string(ca.Data["token"]))
		return cleanUpErr
	}

	return keeptest.RunInStatus(f.t.Context(), f, f.site, func(ctx context.Context) error {
		useLogin := func() error {
			done, err := keep.FinalizerUsing(ctx, f, f.site, "example.com/login", login, cleanUp)
			expect.Equal(f.t, "done", done, f.site.DeletionTimestamp != nil)
			return err
		}
		if _, err := keep.FinalizerUsing(ctx, f, f.site, "example.com/ca", ca, useLogin); err != nil {
			return err
		}
		return useLogin()
	})
}

// Nested calls keep both Secrets until the clean-up has succeeded.
func TestTwoSecrets(t *testing.T) {
	f := newSecretUserFixture(t)
	keeptest.Must(t, f.reconcileWithBothSecrets(nil))
	keeptest.Must(t, f.Delete(t.Context(), f.site))

	keeptest.WantError(t, f.reconcileWithBothSecrets(keeptest.ErrTimeout), "timeout")
	f.wantFinalizersOn("a", "b")

	keeptest.Must(t, f.reconcileWithBothSecrets(nil))
	f.wantDeletionFinished()
	f.wantCleanUpsWith("ab")
}

// If the outer Secret was removed by force, the clean-up waits until it is restored.
func TestSecondSecretIsRestored(t *testing.T) {
	ctx := t.Context()
	f := newSecretUserFixture(t)
	keeptest.Must(t, f.reconcileWithBothSecrets(nil))
	keeptest.Must(t, f.Patch(ctx, keeptest.SecretNamed("b"), client.RawPatch(types.MergePatchType, []byte(keeptest.RemoveFinalizers))))
	keeptest.Must(t, f.Delete(ctx, keeptest.SecretNamed("b")))
	keeptest.Must(t, f.Delete(ctx, f.site))
	wantSecretMissing(t, f.reconcileWithBothSecrets(nil), "Stalled")

	keeptest.Must(t, f.Create(ctx, secretWithToken("b")))
	keeptest.Must(t, f.reconcileWithBothSecrets(nil))

	f.wantDeletionFinished()
	f.wantCleanUpsWith("ab")
}

// syncWithTwoSecrets returns a reconciler that manages a mailbox with the calls of ExampleFinalizerUsing_twoSecrets.
func syncWithTwoSecrets(m *keeptest.MailOperator) func(context.Context) error {
	return func(ctx context.Context) error {
		login, ca := keeptest.SecretNamed("token"), keeptest.SecretNamed("ca")
		e, place := m.External(login)
		find := e.Find
		e.Find = func() (*keeptest.Mailbox, error) {
			expect.Equal(m.T, "content of ca", string(ca.Data["token"]), "ca")
			return find()
		}
		cleanUp := func() error {
			return e.Delete(ctx, m.Fixture, m.Site, func(*keeptest.Mailbox) error {
				delete(m.Host.Mailboxes, place())
				return nil
			})
		}

		useLogin := func() (bool, error) {
			return keep.FinalizerUsing(ctx, m.Fixture, m.Site, keeptest.MailboxFinalizer, login, cleanUp)
		}
		inner := func() error { return keeptest.OnlyError(useLogin()) }
		if _, err := keep.FinalizerUsing(ctx, m.Fixture, m.Site, "example.com/ca", ca, inner); err != nil {
			return err
		}
		if done, err := useLogin(); done {
			return err
		}
		return keeptest.OnlyError(e.Ensure(ctx, m.Fixture, m.Site, func() error {
			m.Host.Mailboxes[place()] = &keeptest.Mailbox{}
			return nil
		}))
	}
}

// Whichever of two Secrets is missing, the deletion waits, and each way out ends it.
func TestResourceWaitsForBothSecrets(t *testing.T) {
	for _, missing := range []string{"ca", "token"} {
		for wayOut, wantLeft := range map[string]int{"restore": 0, "give up": 1} {
			keeptest.RunInBubble(t, missing+", "+wayOut, func(t *testing.T) {
				m := keeptest.NewMailOperator(t, nil)
				m.Plain = true
				m.CreateAsUser(secretWithToken("ca"))
				reconcile := func() error { return m.ReconcileWith(syncWithTwoSecrets(m)) }
				keeptest.Must(t, reconcile())
				backup := keeptest.SecretNamed(missing)
				m.Reload(backup)

				m.ForceOut(keeptest.SecretNamed(missing))
				m.StartDeletingSite()
				keeptest.WantError(t, reconcile(), `Secret "`+missing+`" does not exist`)
				if wayOut == "give up" {
					// Each finalizer needs its own command, and nothing runs in between.
					for range 2 {
						m.RunCommandIn(keeptest.ReadyCondition(m.Site).Message)
						if reconcile() == nil {
							break
						}
					}
				} else {
					m.CreateAsUser(&corev1.Secret{ObjectMeta: keeptest.Named(missing), Data: backup.Data})
				}

				keeptest.Must(t, reconcile())
				m.WantGone(keeptest.Clone(m.Site))
				expect.Equal(t, "mailboxes left", len(m.Host.Mailboxes), wantLeft)
				if wayOut == "give up" {
					return // ReleaseAbandoned frees the other Secret
				}
				var secrets corev1.SecretList
				keeptest.Must(t, m.Client.List(t.Context(), &secrets))
				for _, secret := range secrets.Items {
					expect.Equal(t, "finalizers of "+secret.Name, len(secret.Finalizers), 0)
				}
			})
		}
	}
}

// An object may begin to need a second Secret that never comes, so that it never gets the outer
// finalizer. Its clean-up must still not run with an empty Secret.
func TestSecondSecretNeverExisted(t *testing.T) {
	for wayOut, wantLeft := range map[string]int{"create": 0, "give up": 1} {
		keeptest.RunInBubble(t, wayOut, func(t *testing.T) {
			m := keeptest.NewMailOperator(t, nil)
			m.Plain = true
			m.WantReason("Reconciled")
			keeptest.Must(t, m.ReconcileWith(syncWithTwoSecrets(m)))
			m.StartDeletingSite()

			keeptest.WantError(t, m.ReconcileWith(syncWithTwoSecrets(m)), `Secret "ca" does not exist`)
			if wayOut == "give up" {
				m.RunCommandIn(keeptest.ReadyCondition(m.Site).Message)
			} else {
				m.CreateAsUser(secretWithToken("ca"))
			}

			keeptest.Must(t, m.ReconcileWith(syncWithTwoSecrets(m)))
			m.WantGone(keeptest.Clone(m.Site))
			expect.Equal(t, "mailboxes left", len(m.Host.Mailboxes), wantLeft)
		})
	}
}

// The second call is rejected in every reconcile, because it would release the first Secret.
func TestTwoSecretsWithOneFinalizerName(t *testing.T) {
	f := newSecretUserFixture(t)
	for range 2 {
		err := keeptest.RunInStatus(t.Context(), f, f.site, func(ctx context.Context) error {
			keeptest.Must(t, f.reconcileSiteUsing(ctx, f, f.site, "a"))
			return f.reconcileSiteUsing(ctx, f, f.site, "b")
		})

		keeptest.WantError(t, err, "its own finalizer name")
		f.wantFinalizersOn("a")
	}
}

// A call whose own finalizer is gone still reads its Secret, because another clean-up may need it.
// Forbidden is ignored, since the operator's Role may have been deleted with the namespace.
func TestFailedReadOfASecondSecretIsReported(t *testing.T) {
	ctx := t.Context()
	f := newSecretUserFixture(t)
	f.site.Finalizers = []string{"example.com/login"} // not the finalizer of the call below
	keeptest.Must(t, f.Update(ctx, f.site))
	keeptest.Must(t, f.Delete(ctx, f.site))
	reconcileWithFailingGet := func(getErr error) error {
		failing := interceptor.NewClient(f.WithWatch, interceptor.Funcs{
			Get: func(context.Context, client.WithWatch, client.ObjectKey, client.Object, ...client.GetOption) error {
				return getErr
			},
		})
		return f.reconcileSiteUsing(ctx, failing, f.site, "b")
	}
	forbiddenErr := apierrors.NewForbidden(corev1.Resource("secrets"), "b", errors.New("the role is gone"))

	expect.ErrorIs(t, "after a timeout", reconcileWithFailingGet(keeptest.ErrTimeout), keeptest.ErrTimeout)
	expect.ErrorIs(t, "after Forbidden", reconcileWithFailingGet(forbiddenErr), nil)
}

// done is always true during a deletion, so a reconciler that returns after the first call never
// removes its second finalizer. The status must point out that mistake.
func TestEarlyReturnIsExplained(t *testing.T) {
	f := newSecretUserFixture(t)
	finalize := func(ctx context.Context, name string) (done bool) {
		done, err := keep.Finalizer(ctx, f, f.site, "example.com/"+name, func() error {
			f.cleanUps = append(f.cleanUps, name)
			return nil
		})
		keeptest.Must(t, err)
		expect.Equal(t, "done for "+name, done, f.site.DeletionTimestamp != nil)
		return done
	}
	returnsEarly := true
	reconcileSite := func() error {
		keeptest.Reload(t, f, f.site)
		return keeptest.RunInStatus(t.Context(), f, f.site, func(ctx context.Context) error {
			if done := finalize(ctx, "a"); done && returnsEarly {
				return nil
			}
			finalize(ctx, "b")
			return nil
		})
	}
	keeptest.Must(t, reconcileSite())
	keeptest.Must(t, f.Delete(t.Context(), f.site))

	for range 2 { // with the first finalizer, and after its removal
		keeptest.Must(t, reconcileSite())
		message := keeptest.ReadyCondition(f.site).Message
		expect.Contains(t, "message", message, "if example.com/b belongs to this reconciler")
		expect.Contains(t, "message", message, "make each call")
	}

	returnsEarly = false
	keeptest.Must(t, reconcileSite())
	f.wantDeletionFinished()
	f.wantCleanUpsWith("a", "b")
}
