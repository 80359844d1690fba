// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns_test

import (
	"context"
	"errors"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/examples/patterns"
	"github.com/wherry-dev/wherry/examples/patterns/api"
	"github.com/wherry-dev/wherry/examples/patterns/fakeserver"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/fault"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

func newInstance(namespace string) *api.Instance {
	return &api.Instance{
		ObjectMeta: objectMeta(namespace, "db"),
		Spec:       api.InstanceSpec{Image: "example.com/server"},
	}
}

func newAccount(namespace, name string) *api.Account {
	return &api.Account{
		ObjectMeta: objectMeta(namespace, name),
		Spec:       api.AccountSpec{Instance: "db", DeletionPolicy: "Delete"},
	}
}

// instanceAndAccountControllers returns a function that adds both controllers to a manager.
func instanceAndAccountControllers(server patterns.Server, timeout time.Duration) func(ctrl.Manager) error {
	return func(mgr ctrl.Manager) error {
		instances := &patterns.InstanceReconciler{Client: mgr.GetClient()}
		if err := instances.SetupWithManager(mgr); err != nil {
			return err
		}
		accounts := &patterns.AccountReconciler{
			Client:  mgr.GetClient(),
			Server:  server,
			Timeout: timeout,
		}
		return accounts.SetupWithManager(mgr)
	}
}

// insideFixture is the Instance "db" with the Account "shop" in it, and their operator.
type insideFixture struct {
	*testing.T
	namespace *corev1.Namespace
	instance  *api.Instance
	account   *api.Account
}

// serveFakeServer returns a client that reaches the fake over the network, as the operator's own
// process does in a project's tests.
func serveFakeServer(t *testing.T) patterns.Server {
	fake := httptest.NewServer(fakeserver.Server{Cluster: live})
	t.Cleanup(fake.Close)
	return patterns.NewServerClient(fake.Listener.Addr().String())
}

// newInsideFixture returns once the account exists.
func newInsideFixture(t *testing.T) *insideFixture {
	return newInsideFixtureWithTimeout(t, harness.Timeout)
}

func newInsideFixtureWithTimeout(t *testing.T, timeout time.Duration) *insideFixture {
	harness.Need(t, harness.Cluster)
	ns := createNamespace(t)
	f := &insideFixture{
		T:         t,
		namespace: &corev1.Namespace{ObjectMeta: objectMeta("", ns)},
		instance:  newInstance(ns),
		account:   newAccount(ns, "shop"),
	}
	startManager(t.Context(), t, optionsFor(ns), nil, instanceAndAccountControllers(serveFakeServer(t), timeout))
	create(t, f.instance, f.account)
	f.awaitReason(f.account, "Reconciled")
	f.expectOnVolume("shop", true)
	return f
}

func (f *insideFixture) awaitReason(account *api.Account, reason string) {
	f.Helper()
	awaitReadyReason(f.T, account, &account.Status.Conditions, reason)
}

// awaitAdvice waits until a deleted Account says how to finish its deletion.
func (f *insideFixture) awaitAdvice() {
	f.Helper()
	harness.Eventually(f, "the deleted Account gives advice", func() error {
		harness.Must(f, reload(f.T, f.account))
		ready := meta.FindStatusCondition(f.account.Status.Conditions, "Ready")
		if !strings.Contains(ready.Message, "start it, or set spec.deletionPolicy to Retain") {
			return fmt.Errorf("the message is %q", ready.Message)
		}
		return nil
	})
}

func (f *insideFixture) suspend() {
	mergePatch(f.T, f.instance, `{"spec":{"suspend":true}}`)
	f.awaitReason(f.account, "InstanceDown")
}

func (f *insideFixture) breakPod() {
	pod := &corev1.Pod{ObjectMeta: objectMeta(f.namespace.Name, "db-0")}
	mergePatch(f.T, pod, `{"metadata":{"annotations":{"wherry.dev/simulate":"not-ready"}}}`)
	f.awaitReason(f.account, "InstanceDown")
}

// delete ignores an object that has already gone with its namespace.
func (f *insideFixture) delete(obj client.Object, options ...client.DeleteOption) {
	f.Helper()
	harness.Must(f, client.IgnoreNotFound(live.Delete(f.Context(), obj, options...)))
}

func (f *insideFixture) awaitGone(obj client.Object) {
	f.Helper()
	harness.Eventually(f, obj.GetName()+" is gone", func() error {
		if err := reload(f.T, obj); err != nil {
			return client.IgnoreNotFound(err)
		}
		return fmt.Errorf("got %+v", obj)
	})
}

func (f *insideFixture) pvc() *corev1.PersistentVolumeClaim {
	f.Helper()
	pvc := &corev1.PersistentVolumeClaim{ObjectMeta: objectMeta(f.namespace.Name, "db-data")}
	harness.Must(f, reload(f.T, pvc))
	return pvc
}

// stored returns an account on the Instance's volume, or nil.
func (f *insideFixture) stored(name string) *patterns.ServerAccount {
	f.Helper()
	account, err := fakeserver.Stored(f.pvc(), name)
	harness.Must(f, err)
	return account
}

func (f *insideFixture) expectOnVolume(name string, want bool) {
	f.Helper()
	expect.Equal(f, "the account "+name+" is on the volume", f.stored(name) != nil, want)
}

// awaitLeftOnVolume waits until the Account is gone, and an event names the PVC with its account.
func (f *insideFixture) awaitLeftOnVolume() {
	f.Helper()
	f.awaitGone(f.account)
	f.expectOnVolume("shop", true)

	harness.Within(f, harness.Timeout, "an event says that the account stays", func() bool {
		var events corev1.EventList
		harness.Must(f, live.List(f.Context(), &events, client.InNamespace(f.namespace.Name)))
		return slices.ContainsFunc(events.Items, func(event corev1.Event) bool {
			return event.Reason == "LeftOnVolume" && event.InvolvedObject.UID == f.account.UID &&
				strings.Contains(event.Message, "PVC db-data")
		})
	})
}

// No order of deletions hangs, whatever state the Instance is in. While the namespace exists, the
// account is either dropped, or its Account waits with advice, or an event says that it stays.
func TestInstanceAccountAndNamespaceAreDeletedInEveryOrder(t *testing.T) {
	if testing.Short() {
		t.Skip("it deletes 18 namespaces: make test-long runs it")
	}
	t.Parallel()
	orders := [][]string{
		{"instance", "account", "namespace"},
		{"instance", "namespace", "account"},
		{"account", "instance", "namespace"},
		{"account", "namespace", "instance"},
		{"namespace", "instance", "account"},
		{"namespace", "account", "instance"},
	}

	for state, enter := range map[string]func(*insideFixture){
		"running":   func(*insideFixture) {},
		"suspended": (*insideFixture).suspend,
		"broken":    (*insideFixture).breakPod,
	} {
		// The cases mostly wait, so more of them run at once than t.Parallel allows on a small machine.
		var cases sync.WaitGroup
		for _, order := range orders {
			cases.Go(func() {
				t.Run(state+"/"+strings.Join(order, "-"), func(t *testing.T) {
					f := newInsideFixture(t)
					enter(f)
					f.deleteInOrder(order, state == "running")
				})
			})
		}
		cases.Wait()
	}
}

// deleteInOrder checks the outcome of each deletion that precedes the namespace's. The later ones
// race with the namespace controller, so they only have to finish.
func (f *insideFixture) deleteInOrder(order []string, isRunning bool) {
	objects := map[string]client.Object{
		"instance": f.instance, "account": f.account, "namespace": f.namespace,
	}

	for i, next := range order {
		f.delete(objects[next])

		switch deleted := strings.Join(order[:i+1], ","); {
		case deleted == "instance":
			f.awaitGone(&corev1.Pod{ObjectMeta: objectMeta(f.namespace.Name, "db-0")})
			f.awaitReason(f.account, "InstanceMissing")
		case deleted == "account" && isRunning:
			f.awaitGone(f.account)
			f.expectOnVolume("shop", false)
		case deleted == "account":
			f.awaitAdvice()
		case deleted == "instance,account", deleted == "account,instance" && !isRunning:
			f.awaitLeftOnVolume()
		}
	}
	f.awaitGone(f.namespace)
}

// A deletion that waits for a suspended Instance ends in either way that its message advises.
func TestAdviceFinishesTheDeletionOfAnAccount(t *testing.T) {
	t.Parallel()
	for _, resume := range []bool{true, false} {
		t.Run(fmt.Sprint("resume=", resume), func(t *testing.T) {
			f := newInsideFixture(t)
			f.suspend()
			f.delete(f.account)
			f.awaitAdvice()

			if resume {
				mergePatch(t, f.instance, `{"spec":{"suspend":false}}`)
			} else {
				mergePatch(t, f.account, `{"spec":{"deletionPolicy":"Retain"}}`)
			}

			f.awaitGone(f.account)
			f.expectOnVolume("shop", !resume)
		})
	}
}

// An Instance can be terminating for long, as during a last backup. Its accounts are dropped while
// its server runs, and are not waited for once it has stopped.
func TestAccountOfATerminatingInstanceIsDroppedIfPossible(t *testing.T) {
	t.Parallel()
	for _, isRunning := range []bool{true, false} {
		t.Run(fmt.Sprint("running=", isRunning), func(t *testing.T) {
			f := newInsideFixture(t)
			if !isRunning {
				f.suspend()
			}
			mergePatch(t, f.instance, `{"metadata":{"finalizers":["example.com/last-backup"]}}`)

			f.delete(f.instance)
			f.delete(f.account)

			if isRunning {
				f.awaitGone(f.account)
				f.expectOnVolume("shop", false)
			} else {
				f.awaitLeftOnVolume()
			}
		})
	}
}

// An Account that has never reached its server has nothing to wait for.
func TestAccountThatWasNeverCreatedIsDeletedWithoutItsServer(t *testing.T) {
	t.Parallel()
	f := newInsideFixture(t)
	f.suspend()
	late := newAccount(f.namespace.Name, "late")
	create(t, late)
	f.awaitReason(late, "InstanceDown")

	f.delete(late)

	f.awaitGone(late)
}

// A restore drops the status, but the Account has had an account, so its deletion still waits.
func TestRestoredAccountWaitsForItsServer(t *testing.T) {
	t.Parallel()
	f := newInsideFixture(t)
	f.suspend()
	restored := newAccount(f.namespace.Name, f.account.Name)
	restored.Annotations, restored.Finalizers = f.account.Annotations, f.account.Finalizers
	mergePatch(t, f.account, `{"spec":{"deletionPolicy":"Retain"}}`)
	f.delete(f.account)
	f.awaitGone(f.account)
	f.account = restored
	create(t, restored)
	f.awaitReason(restored, "InstanceDown")

	f.delete(restored)

	f.awaitAdvice()
}

// An account that the operator has not created is neither changed nor dropped.
func TestAccountOfSomebodyElseIsLeftAlone(t *testing.T) {
	t.Parallel()
	f := newInsideFixture(t)
	admin := patterns.ServerAccount{Name: "admin"}
	harness.Must(t, fakeserver.Server{Cluster: live}.Store(t.Context(), f.pvc(), admin))
	before := f.stored("admin")
	rival := newAccount(f.namespace.Name, "admin")
	rival.Spec.ReadOnly = true

	create(t, rival)
	f.awaitReason(rival, "NameTaken")
	f.delete(rival)
	f.awaitGone(rival)

	expect.Equal(t, "the account", f.stored("admin"), before)
}

// An Instance that is created again on its retained volume has its accounts, and they get the
// changes that were made in the meantime.
func TestAccountOutlivesItsInstance(t *testing.T) {
	t.Parallel()
	f := newInsideFixture(t)
	f.delete(f.instance, client.PropagationPolicy(metav1.DeletePropagationForeground))
	f.awaitGone(f.instance)
	f.awaitGone(&appsv1.StatefulSet{ObjectMeta: objectMeta(f.namespace.Name, "db")})
	mergePatch(t, f.account, `{"spec":{"readOnly":true}}`)
	f.awaitReason(f.account, "InstanceMissing")

	create(t, newInstance(f.namespace.Name))

	f.awaitReason(f.account, "Reconciled")
	expect.Equal(t, "readOnly", f.stored("shop").ReadOnly, true)
}

// password returns the Secret of the Account.
func (f *insideFixture) password() *corev1.Secret {
	return &corev1.Secret{ObjectMeta: objectMeta(f.namespace.Name, "shop-account")}
}

// awaitLogin waits until the server accepts the password in the Account's Secret, and returns that
// password. It must differ from outdated.
func (f *insideFixture) awaitLogin(outdated string) string {
	f.Helper()
	login := patterns.Login{Host: "db." + f.namespace.Name + ".svc", User: "shop"}
	harness.Eventually(f, "the server accepts the Secret's password", func() error {
		secret := f.password()
		if err := reload(f.T, secret); err != nil {
			return err
		}
		login.Password = string(secret.Data["password"])
		accepted, err := fakeserver.Server{Cluster: live}.Accepts(f.Context(), login)
		return errors.Join(err, checkEqual(accepted && login.Password != outdated, true))
	})
	return login.Password
}

// The server follows the Account's Secret, whether a user edits it or deletes it.
func TestAccountHasThePasswordOfItsSecret(t *testing.T) {
	t.Parallel()
	f := newInsideFixture(t)
	generated := f.awaitLogin("")

	mergePatch(t, f.password(), `{"stringData":{"password":"chosen"}}`)
	expect.Equal(t, "the password after an edit", f.awaitLogin(generated), "chosen")

	mergePatch(t, f.password(), `{"data":null}`)
	f.awaitReason(f.account, "PasswordMissing")

	f.delete(f.password())
	f.awaitLogin("chosen")
	f.awaitReason(f.account, "Reconciled")
}

// If the Instance gets an empty volume, its accounts come back with their old passwords.
func TestAccountIsRecreatedOnANewVolume(t *testing.T) {
	t.Parallel()
	f := newInsideFixtureWithTimeout(t, 3*time.Second)
	password := f.awaitLogin("")

	f.suspend()
	lost := f.pvc()
	f.delete(lost)
	f.awaitGone(lost)
	create(t, &corev1.PersistentVolumeClaim{
		ObjectMeta: objectMeta(lost.Namespace, lost.Name),
		Spec:       corev1.PersistentVolumeClaimSpec{AccessModes: lost.Spec.AccessModes, Resources: lost.Spec.Resources},
	})
	f.expectOnVolume("shop", false)
	mergePatch(t, f.instance, `{"spec":{"suspend":false}}`)

	expect.Equal(t, "the password on the new volume", f.awaitLogin(""), password)
	f.awaitReason(f.account, "Reconciled")
}

// Of two Accounts, the one that is deleted leaves nothing on the volume, and the other one stays.
func testAccountWithFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes almost a minute, because each step leaves a timer: make test-long runs it")
	}
	kept, dropped := newAccount("default", "kept"), newAccount("default", "dropped")

	explore(t, fault.Scenario{
		Setup: instanceAndAccountControllers(fakeserver.Server{Cluster: live}, 3*time.Second),
		Steps: []fault.Step{
			fault.Create(newInstance("default")),
			fault.Create(kept),
			fault.Create(dropped),
			fault.Delete(dropped),
		},
		Check: func(ctx context.Context, c client.Client) error {
			pvc := &corev1.PersistentVolumeClaim{ObjectMeta: objectMeta("default", "db-data")}
			if err := c.Get(ctx, client.ObjectKeyFromObject(pvc), pvc); err != nil {
				return err
			}
			for name, want := range map[string]bool{"kept": true, "dropped": false} {
				if got, err := fakeserver.Stored(pvc, name); err != nil || (got != nil) != want {
					return fmt.Errorf("the account %s: got %v and error %v, want one: %v", name, got, err, want)
				}
			}
			return nil
		},
	})
}
