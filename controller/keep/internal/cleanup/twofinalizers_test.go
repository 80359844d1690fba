// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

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
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests cover reconcilers that make two calls of Finalizer or FinalizerUsing. The fixture has
// one Site, and the Secrets "a" and "b", whose tokens equal their names.

// reconcileWithBothSecrets nests two calls as ExampleFinalizerUsing_twoSecrets does. The clean-up
// records the tokens that it gets, "ab" for both, and returns cleanUpErr. It also checks that the
// reconciler would do its ordinary work exactly while the Site is not being deleted.
func (f *secretUserFixture) reconcileWithBothSecrets(cleanUpErr error) error {
	reload(f.t, f, f.site)
	login, ca := secretNamed("a"), secretNamed("b")
	cleanUp := func() error {
		f.cleanUps = append(f.cleanUps, string(login.Data["token"])+string(ca.Data["token"]))
		return cleanUpErr
	}

	return runInStatus(f.t.Context(), f, f.site, func(ctx context.Context) error {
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
	must(t, f.reconcileWithBothSecrets(nil))
	must(t, f.Delete(t.Context(), f.site))

	wantError(t, f.reconcileWithBothSecrets(errTimeout), "timeout")
	f.wantFinalizersOn("a", "b")

	must(t, f.reconcileWithBothSecrets(nil))
	f.wantDeletionFinished()
	f.wantCleanUpsWith("ab")
}

// If the outer Secret was removed by force, the clean-up waits until it is restored.
func TestSecondSecretIsRestored(t *testing.T) {
	ctx := t.Context()
	f := newSecretUserFixture(t)
	must(t, f.reconcileWithBothSecrets(nil))
	must(t, f.Patch(ctx, secretNamed("b"), client.RawPatch(types.MergePatchType, []byte(removeFinalizers))))
	must(t, f.Delete(ctx, secretNamed("b")))
	must(t, f.Delete(ctx, f.site))
	wantSecretMissing(t, f.reconcileWithBothSecrets(nil), "Stalled")

	must(t, f.Create(ctx, secretWithToken("b")))
	must(t, f.reconcileWithBothSecrets(nil))

	f.wantDeletionFinished()
	f.wantCleanUpsWith("ab")
}

// syncWithTwoSecrets manages a mailbox with the calls of ExampleFinalizerUsing_twoSecrets.
func (m *mailOperator) syncWithTwoSecrets(ctx context.Context) error {
	login, ca := secretNamed("token"), secretNamed("ca")
	e, place := m.external(login)
	find := e.Find
	e.Find = func() (*mailbox, error) {
		expect.Equal(m.t, "content of ca", string(ca.Data["token"]), "ca")
		return find()
	}
	cleanUp := func() error {
		return e.Delete(ctx, m.fixture, m.site, func(*mailbox) error {
			delete(m.host.mailboxes, place())
			return nil
		})
	}

	useLogin := func() (bool, error) {
		return keep.FinalizerUsing(ctx, m.fixture, m.site, mailboxFinalizer, login, cleanUp)
	}
	inner := func() error { return onlyError(useLogin()) }
	if _, err := keep.FinalizerUsing(ctx, m.fixture, m.site, "example.com/ca", ca, inner); err != nil {
		return err
	}
	if done, err := useLogin(); done {
		return err
	}
	return onlyError(e.Ensure(ctx, m.fixture, m.site, func() error {
		m.host.mailboxes[place()] = &mailbox{}
		return nil
	}))
}

// Whichever of two Secrets is missing, the deletion waits, and each way out ends it.
func TestResourceWaitsForBothSecrets(t *testing.T) {
	for _, missing := range []string{"ca", "token"} {
		for wayOut, wantLeft := range map[string]int{"restore": 0, "give up": 1} {
			runInBubble(t, missing+", "+wayOut, func(t *testing.T) {
				m := newMailOperator(t, nil)
				m.plain = true
				m.createAsUser(secretWithToken("ca"))
				reconcile := func() error { return m.reconcileWith(m.syncWithTwoSecrets) }
				must(t, reconcile())
				backup := secretNamed(missing)
				m.reload(backup)

				m.forceOut(secretNamed(missing))
				m.startDeletingSite()
				wantError(t, reconcile(), `Secret "`+missing+`" does not exist`)
				if wayOut == "give up" {
					// Each finalizer needs its own command, and nothing runs in between.
					for range 2 {
						m.runCommandIn(readyCondition(m.site).Message)
						if reconcile() == nil {
							break
						}
					}
				} else {
					m.createAsUser(&corev1.Secret{ObjectMeta: named(missing), Data: backup.Data})
				}

				must(t, reconcile())
				m.wantGone(clone(m.site))
				expect.Equal(t, "mailboxes left", len(m.host.mailboxes), wantLeft)
				if wayOut == "give up" {
					return // ReleaseAbandoned frees the other Secret
				}
				var secrets corev1.SecretList
				must(t, m.Client.List(t.Context(), &secrets))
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
		runInBubble(t, wayOut, func(t *testing.T) {
			m := newMailOperator(t, nil)
			m.plain = true
			m.wantReason("Reconciled")
			must(t, m.reconcileWith(m.syncWithTwoSecrets))
			m.startDeletingSite()

			wantError(t, m.reconcileWith(m.syncWithTwoSecrets), `Secret "ca" does not exist`)
			if wayOut == "give up" {
				m.runCommandIn(readyCondition(m.site).Message)
			} else {
				m.createAsUser(secretWithToken("ca"))
			}

			must(t, m.reconcileWith(m.syncWithTwoSecrets))
			m.wantGone(clone(m.site))
			expect.Equal(t, "mailboxes left", len(m.host.mailboxes), wantLeft)
		})
	}
}

// The second call is rejected in every reconcile, because it would release the first Secret.
func TestTwoSecretsWithOneFinalizerName(t *testing.T) {
	f := newSecretUserFixture(t)
	for range 2 {
		err := runInStatus(t.Context(), f, f.site, func(ctx context.Context) error {
			must(t, f.reconcileSiteUsing(ctx, f, f.site, "a"))
			return f.reconcileSiteUsing(ctx, f, f.site, "b")
		})

		wantError(t, err, "its own finalizer name")
		f.wantFinalizersOn("a")
	}
}

// A call whose own finalizer is gone still reads its Secret, because another clean-up may need it.
// Forbidden is ignored, since the operator's Role may have been deleted with the namespace.
func TestFailedReadOfASecondSecretIsReported(t *testing.T) {
	ctx := t.Context()
	f := newSecretUserFixture(t)
	f.site.Finalizers = []string{"example.com/login"} // not the finalizer of the call below
	must(t, f.Update(ctx, f.site))
	must(t, f.Delete(ctx, f.site))
	reconcileWithFailingGet := func(getErr error) error {
		failing := interceptor.NewClient(f.WithWatch, interceptor.Funcs{
			Get: func(context.Context, client.WithWatch, client.ObjectKey, client.Object, ...client.GetOption) error {
				return getErr
			},
		})
		return f.reconcileSiteUsing(ctx, failing, f.site, "b")
	}
	forbiddenErr := apierrors.NewForbidden(corev1.Resource("secrets"), "b", errors.New("the role is gone"))

	expect.ErrorIs(t, "after a timeout", reconcileWithFailingGet(errTimeout), errTimeout)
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
		must(t, err)
		expect.Equal(t, "done for "+name, done, f.site.DeletionTimestamp != nil)
		return done
	}
	returnsEarly := true
	reconcileSite := func() error {
		reload(t, f, f.site)
		return runInStatus(t.Context(), f, f.site, func(ctx context.Context) error {
			if done := finalize(ctx, "a"); done && returnsEarly {
				return nil
			}
			finalize(ctx, "b")
			return nil
		})
	}
	must(t, reconcileSite())
	must(t, f.Delete(t.Context(), f.site))

	for range 2 { // with the first finalizer, and after its removal
		must(t, reconcileSite())
		message := readyCondition(f.site).Message
		expect.Contains(t, "message", message, "if example.com/b belongs to this reconciler")
		expect.Contains(t, "message", message, "make each call")
	}

	returnsEarly = false
	must(t, reconcileSite())
	f.wantDeletionFinished()
	f.wantCleanUpsWith("a", "b")
}
