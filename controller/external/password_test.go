// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package external_test

import (
	"context"
	"crypto/rand"
	"errors"
	"regexp"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/external"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

func (f *fixture) password() string { return string(f.secret("one-password").Data["password"]) }

func TestPasswordLivesAsLongAsItsResource(t *testing.T) {
	for name, tc := range map[string]struct {
		end      func(f *fixture, server *roleServer, message string)
		wantKept bool
	}{
		"deleted":  {func(_ *fixture, server *roleServer, _ string) { server.deleteErr = nil }, false},
		"retained": {func(f *fixture, _ *roleServer, _ string) { f.edit(func(spec *ThingSpec) { spec.Retain = true }) }, true},
		"given up": {func(f *fixture, _ *roleServer, message string) { f.runCommandIn(message) }, true},
		"hidden":   {func(_ *fixture, server *roleServer, _ string) { clear(server.roles); sleepPastCreateWait() }, false},
		"moved": {func(_ *fixture, server *roleServer, _ string) {
			server.roles["1"] = Role{ID: "1", Key: server.roles["1"].Key, Cluster: "other"}
			sleepPastCreateWait()
		}, true},
	} {
		withRole(t, nil, func(f *fixture, server *roleServer) {
			f.reconcile("Reconciled")
			password := server.roles["1"].Password
			expect.Equal(f, "the stored password", f.password(), password)

			server.deleteErr = keep.Stalled("InUse", "the role owns a database")
			f.deleteThing()
			tc.end(f, server, f.reconcile("InUse"))
			f.reconcile("Gone")
			expect.Equal(f, name+": is kept", f.password() == password, tc.wantKept)
			expect.Equal(f, name+": owners", len(f.secret("one-password").OwnerReferences), 0)
		})
	}
}

func TestPasswordIsNeverReplaced(t *testing.T) {
	withRole(t, nil, func(f *fixture, server *roleServer) {
		f.reconcile("Reconciled")
		password := f.password()
		f.edit(func(spec *ThingSpec) { spec.Retain = true })
		f.deleteThing()
		f.reconcile("Gone")
		f.add("one", ThingSpec{})
		f.reconcile("Reconciled")

		f.must(f.client.Delete(f.Context(), f.secret("one-password")))
		f.reconcile("PasswordMissing")
		expect.Equal(f, "password", server.roles["1"].Password, password)

		f.setSecret("one-password", "password", "by hand")
		f.reconcile("Reconciled")
		expect.Equal(f, "password", server.roles["1"].Password, "by hand")
	})
}

func TestDeletionLeavesAStrangersSecret(t *testing.T) {
	withRole(t, nil, func(f *fixture, _ *roleServer) {
		f.reconcile("Reconciled")
		f.must(f.client.Delete(f.Context(), f.secret("one-password")))
		f.deleteThing()
		f.setSecret("one-password", "password", "theirs")
		f.reconcile("Gone")
		expect.Equal(f, "password", f.password(), "theirs")
	})
}

// An operator that has applied the Secret itself, as a disposable child, keeps the password.
func TestPasswordTakesOverADisposableSecret(t *testing.T) {
	withRole(t, nil, func(f *fixture, server *roleServer) {
		secret := &corev1.Secret{Namespace: "shop", Name: "one-password", Data: map[string][]byte{"password": []byte("earlier")}}
		earlier := keep.Children{FieldOwner: "hosted-password", Kinds: []client.ObjectList{&corev1.SecretList{}}}
		f.must(earlier.Apply(f.Context(), f.client, f.thing, keep.With(secret, keep.Once, keep.Disposable)))
		server.roles["1"] = Role{ID: "1", Key: "berlin/shop/one", Cluster: clusterUID, Password: "earlier"}

		f.reconcile("Reconciled")
		expect.Equal(f, "password", server.roles["1"].Password, "earlier")
		expect.Equal(f, "owners", len(f.secret("one-password").OwnerReferences), 0)
	})
}

// recipe is a WriteOnly function with which an operator manages the password itself.
func (f *fixture) recipe(ctx context.Context, thing *Thing, role *Role) (string, error) {
	data := map[string][]byte{"password": []byte(rand.Text())}
	secret := &corev1.Secret{Namespace: thing.Namespace, Name: thing.Name + "-password", Data: data}
	rules := []keep.Rule{keep.Once, keep.Recreate, keep.Retain}
	if !thing.Spec.Retain {
		rules = []keep.Rule{keep.Once, keep.Disposable}
	}
	if role.ID != "" {
		var stored corev1.Secret
		if err := f.client.Get(ctx, client.ObjectKeyFromObject(secret), &stored); apierrors.IsNotFound(err) {
			return "", keep.Stalled("PasswordMissing", "restore the Secret")
		} else if err != nil {
			return "", err
		}
		secret.Data, rules = stored.Data, append(rules, keep.Adopt)
	}
	set := keep.Children{FieldOwner: "hosted-password", Kinds: []client.ObjectList{&corev1.SecretList{}}}
	err := set.Apply(ctx, f.client, thing, keep.With(secret, rules...))
	role.Password = string(secret.Data["password"])
	return secret.ResourceVersion, err
}

// finishDeletion reconciles until the object is gone, and then does the garbage collector's work.
func (f *fixture) finishDeletion() {
	f.Helper()
	for range 3 {
		if f.step().Reason == "Gone" {
			break
		}
		sleepPastCreateWait()
	}
	f.reconcile("Gone")
	if secret := f.secret("one-password"); len(secret.OwnerReferences) > 0 {
		f.must(f.client.Delete(f.Context(), secret))
	}
}

func withImport(r *roleReconciler) { r.Import = func(thing *Thing) string { return thing.Spec.Import } }

// The name is taken, so the user deletes the object, and imports the resource instead.
func TestImportAfterARefusedCreationKeepsThePassword(t *testing.T) {
	withRole(t, withImport, func(f *fixture, server *roleServer) {
		server.roles["legacy"] = Role{Identity: external.Identity{ID: "legacy"}, Password: "in use"}
		server.createErr = keep.Stalled("NameTaken", "the role exists already; import it")
		f.reconcile("NameTaken")
		f.deleteThing()
		f.finishDeletion()

		f.add("one", ThingSpec{Import: "legacy"})
		f.reconcile("PasswordMissing")
		expect.Equal(f, "password", server.roles["legacy"].Password, "in use")

		f.must(f.client.Delete(f.Context(), f.secret("one-password")))
		f.setSecret("one-password", "password", "in use")
		f.reconcile("Reconciled")
		expect.Equal(f, "password after the import", server.roles["legacy"].Password, "in use")
	})
}

func TestDestroyedResourcesPasswordIsNotReused(t *testing.T) {
	for name, destroy := range map[string]func(*fixture, *roleServer){
		"the answer to the deletion is lost": func(f *fixture, server *roleServer) {
			server.deleteErr = errors.New("connection reset")
			f.deleteThing()
			f.step()
			server.deleteErr = nil
			clear(server.roles)
		},
		"it is deleted with its parent": func(f *fixture, server *roleServer) {
			clear(server.roles)
			f.deleteThing()
		},
		"the deletion is in the foreground": func(f *fixture, _ *roleServer) {
			f.thing.Finalizers = append(f.thing.Finalizers, metav1.FinalizerDeleteDependents)
			f.must(f.client.Update(f.Context(), f.thing))
			f.deleteThing()
			f.step()
			f.thing.Finalizers = slices.DeleteFunc(f.thing.Finalizers, func(s string) bool { return s == metav1.FinalizerDeleteDependents })
			f.must(f.client.Update(f.Context(), f.thing))
		},
	} {
		t.Run(name, func(t *testing.T) {
			withRole(t, nil, func(f *fixture, server *roleServer) {
				f.reconcile("Reconciled")
				former := server.roles["1"].Password
				time.Sleep(time.Hour)
				destroy(f, server)
				f.finishDeletion()

				f.add("one", ThingSpec{})
				f.reconcile("Reconciled")
				expect.Equal(f, "the new role has the former password", server.roles["2"].Password == former, false)
			})
		})
	}
}

func TestGeneratedPasswordPassesCommonPolicies(t *testing.T) {
	withRole(t, nil, func(f *fixture, server *roleServer) {
		f.reconcile("Reconciled")
		passwords := []string{server.roles["1"].Password}
		for range 1000 {
			passwords = append(passwords, external.NewPassword())
		}

		for _, pattern := range []string{`^[A-Z][A-Za-z0-9]{25}$`, `[a-z]`, `[0-9]`} {
			rule := regexp.MustCompile(pattern)
			if i := slices.IndexFunc(passwords, func(password string) bool { return !rule.MatchString(password) }); i >= 0 {
				f.Errorf("got the password %s, want one that matches %s", passwords[i], pattern)
			}
		}
	})
}

// withRecipe runs test with an operator that uses recipe. upgrade switches to Password.
func withRecipe(t *testing.T, test func(f *fixture, server *roleServer, upgrade func())) {
	var own *fixture
	var upgraded roleReconciler
	withRole(t, func(r *roleReconciler) {
		upgraded = *r
		r.Password = nil
		r.WriteOnly = func(ctx context.Context, thing *Thing, role *Role) (string, error) {
			return own.recipe(ctx, thing, role)
		}
	}, func(f *fixture, server *roleServer) {
		own = f
		test(f, server, func() { start(f, upgraded) })
	})
}

// The recipe takes a disposable Secret back after a rollback, and then sends the same password once more.
func TestSwitchToPasswordWritesNothing(t *testing.T) {
	for retains, wantAfterRollback := range map[bool]int{true: 0, false: 1} {
		withRecipe(t, func(f *fixture, server *roleServer, upgrade func()) {
			f.edit(func(spec *ThingSpec) { spec.Retain = retains })
			f.reconcile("Reconciled")
			password, former := f.password(), f.reconciler

			upgrade()
			f.reconcile("Reconciled")
			f.reconcile("Reconciled")
			expect.Equal(f, "updates after the switch", server.updates, 0)

			f.reconciler = former
			f.reconcile("Reconciled")
			expect.Equal(f, "updates after the rollback", server.updates, wantAfterRollback)
			expect.Equal(f, "password", server.roles["1"].Password, password)
		})
	}
}

func TestSwitchToPasswordDuringACreation(t *testing.T) {
	withRecipe(t, func(f *fixture, server *roleServer, upgrade func()) {
		server.createErr = external.NoEffect(errors.New("down"))
		f.reconcile("Retrying")
		password := f.password()

		server.createErr = nil
		upgrade()
		f.reconcile("Reconciled")
		expect.Equal(f, "password", server.roles["1"].Password, password)
	})
}

func TestSwitchToPasswordDuringAStuckDeletion(t *testing.T) {
	withRecipe(t, func(f *fixture, server *roleServer, upgrade func()) {
		f.reconcile("Reconciled")
		server.deleteErr = keep.Stalled("InUse", "the role owns a database")
		f.deleteThing()
		f.reconcile("InUse")

		upgrade()
		f.edit(func(spec *ThingSpec) { spec.Retain = true })
		f.finishDeletion()
		expect.Equal(f, "password", f.password(), server.roles["1"].Password)
	})
}

// The Secret was made by a person for an import.
func TestDeletionLeavesASecretWithOtherKeys(t *testing.T) {
	withRole(t, withImport, func(f *fixture, server *roleServer) {
		server.roles["legacy"] = Role{ID: "legacy", Password: "in use"}
		data := map[string][]byte{"password": []byte("in use"), "smtp": []byte("another application's")}
		f.must(f.client.Create(f.Context(), &corev1.Secret{Namespace: "shop", Name: "one-password", Data: data}))
		f.edit(func(spec *ThingSpec) { spec.Import = "legacy" })
		f.reconcile("Reconciled")

		f.deleteThing()
		f.finishDeletion()
		expect.Equal(f, "the Secret", f.secret("one-password").Data, data)
	})
}

// Another object has the Secret's name, through a mistake in the operator.
func TestPasswordOfAnotherObjectIsLeftAlone(t *testing.T) {
	withRole(t, func(r *roleReconciler) {
		r.Password = func(_ *Thing, role *Role) (string, *string) { return "one-password", &role.Password }
	}, func(f *fixture, server *roleServer) {
		f.reconcile("Reconciled")
		server.roles["2"] = Role{ID: "2", Key: "berlin/shop/two", Cluster: clusterUID, Password: "its own"}
		f.add("two", ThingSpec{})
		f.reconcile("NameTaken")
		expect.Equal(f, "password of the second role", server.roles["2"].Password, "its own")

		f.deleteThing()
		f.reconcile("Gone")
		expect.Equal(f, "password of the first role", f.password(), server.roles["1"].Password)
	})
}

// A Secret without a namespace cannot be read, so with a finalizer, the object could never be deleted.
func TestPasswordRefusesAClusterScopedKind(t *testing.T) {
	withRole(t, func(r *roleReconciler) { r.Secret = nil }, func(f *fixture, server *roleServer) {
		f.thing = &Thing{Name: "global"}
		f.must(f.client.Create(f.Context(), f.thing))
		expect.Contains(f, "message", f.reconcile("NotConfigured"), "WriteOnly")
		expect.Equal(f, "finalizers", len(f.thing.Finalizers), 0)
		expect.Equal(f, "roles", server.ids(), nil)
	})
}

// The wrong server's empty lookup must not cost the password of the resource in the right one.
func TestPasswordSurvivesAnotherServer(t *testing.T) {
	withRole(t, nil, func(f *fixture, server *roleServer) {
		f.reconcile("Reconciled")
		password := f.password()
		time.Sleep(time.Hour)
		*server = roleServer{system: "second"}

		f.deleteThing()
		f.runCommandIn(f.reconcile("Lost"))
		f.finishDeletion()
		expect.Equal(f, "password", f.password(), password)
	})
}

var errWrongPassword = errors.New("password authentication failed")

// A loginChecker has a SetStatus that notices a password that was changed at the provider.
type loginChecker struct {
	client.Client
	server *roleServer
	err    error // of each login
}

func (r *loginChecker) logIn(_ context.Context, role *Role, password []byte) error {
	if r.err != nil {
		return r.err
	}
	if r.server.roles[role.ID].Password != string(password) {
		return errWrongPassword
	}
	return nil
}

func (r *loginChecker) setStatus(ctx context.Context, thing *Thing, role *Role) error {
	thing.Status.ID = role.ID

	var secret corev1.Secret
	name := client.ObjectKey{Namespace: thing.Namespace, Name: thing.Name + "-password"}
	if err := r.Get(ctx, name, &secret); err != nil {
		return client.IgnoreNotFound(err)
	}
	switch err := r.logIn(ctx, role, secret.Data["password"]); {
	case errors.Is(err, errWrongPassword):
		thing.Status.PasswordVersion = "refused"
	case err != nil:
		return keep.Stalled("LoginFailed", "%w", err)
	}
	return nil
}

// ignoringUpdates accepts each update, but changes nothing.
type ignoringUpdates struct{ *roleServer }

func (ignoringUpdates) Update(context.Context, *Role, *Role) error { return nil }

func TestFailedLoginHasThePasswordSentAgain(t *testing.T) {
	var c external.Client[*Role]
	checker := &loginChecker{}
	withRole(t, func(r *roleReconciler) { connectTo(&c)(r); r.SetStatus = checker.setStatus }, func(f *fixture, server *roleServer) {
		checker.Client, checker.server, c = f.client, server, server
		f.reconcile("Reconciled")
		server.roles["1"] = Role{Identity: server.roles["1"].Identity, Password: "changed by hand"}

		c = ignoringUpdates{server}
		f.reconcile("Retrying")

		c = server
		f.reconcile("Reconciled")
		f.reconcile("Reconciled")
		expect.Equal(f, "password", server.roles["1"].Password, f.password())
		expect.Equal(f, "updates", server.updates, 1)
	})
}

// An update may be the only cure for a login that fails for another reason than the password.
func TestFailedLoginHoldsNoUpdateBack(t *testing.T) {
	checker := &loginChecker{}
	withRole(t, func(r *roleReconciler) { r.SetStatus = checker.setStatus }, func(f *fixture, server *roleServer) {
		checker.Client, checker.server = f.client, server
		f.reconcile("Reconciled")

		checker.err = errors.New("the role is not permitted to log in")
		f.setSecret("one-password", "password", "changed")
		f.reconcile("LoginFailed")
		expect.Equal(f, "password", server.roles["1"].Password, "changed")
	})
}

// editsBeforeDeletion changes a Secret just before the first request to delete it.
type editsBeforeDeletion struct {
	client.Client
	edit func(*corev1.Secret)
}

func (c *editsBeforeDeletion) Delete(ctx context.Context, obj client.Object, options ...client.DeleteOption) error {
	if secret, isSecret := obj.DeepCopyObject().(*corev1.Secret); isSecret && c.edit != nil {
		c.edit(secret)
		c.edit = nil
		if err := c.Update(ctx, secret); err != nil {
			return err
		}
	}
	return c.Client.Delete(ctx, obj, options...)
}

func TestPasswordsSecretIsJudgedAgainAfterALateEdit(t *testing.T) {
	for name, tc := range map[string]struct {
		edit     func(*corev1.Secret)
		wantKeys int
	}{
		"a new key":   {func(secret *corev1.Secret) { secret.Data["certificate"] = []byte("theirs") }, 2},
		"a new label": {func(secret *corev1.Secret) { secret.Labels["team"] = "shop" }, 0},
	} {
		withBroker(t, nil, func(f *fixture, b *broker) {
			f.client = &editsBeforeDeletion{f.client, tc.edit}
			start(f, b.reconciler())
			f.reconcile("Reconciled")

			f.deleteThing()
			f.step()
			f.reconcile("Gone")
			expect.Equal(f, name+": keys in the Secret", len(f.secret("one-password").Data), tc.wantKeys)
		})
	}
}
