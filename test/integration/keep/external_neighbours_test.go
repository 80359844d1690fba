// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// In these tests, a running operator keeps one mailbox for each Site, with the Secret "token", while
// admission, a parent, a restore or other Sites interfere.

const mailboxFinalizer = "example.com/mailbox"

type mailFixture struct {
	*fixture
	token *corev1.Secret

	mailboxes  sync.Map // by the Site's name
	reconciles sync.Map // maps the Site's name to an *atomic.Int32
}

func newMailFixture(t *testing.T) *mailFixture {
	f := &mailFixture{fixture: newFixture(t)}
	f.token = &corev1.Secret{ObjectMeta: f.named("token")}
	f.create(f.token)
	return f
}

// startMailOperator starts the operator. It ignores Sites whose name is "paused".
func (f *mailFixture) startMailOperator() (stop func()) {
	mgr := f.newManager(withClientCache(client.CacheOptions{DisableFor: []client.Object{&corev1.Secret{}}}))
	c := mgr.GetClient()
	f.must(keep.ReleaseAbandoned(mgr, &Site{}, &corev1.Secret{}))
	f.must(ctrl.NewControllerManagedBy(mgr).For(&Site{}, builder.IgnoreOwnStatus).TrackReads().
		Complete(reconcile.AsReconciler(c, mailReconciler{f, c})))
	return f.start(mgr)
}

type mailReconciler struct {
	*mailFixture
	client client.Client
}

func (r mailReconciler) Reconcile(ctx context.Context, site *Site) (ctrl.Result, error) {
	if site.Name == "paused" {
		return ctrl.Result{}, nil
	}
	defer r.reconcilesOf(site.Name).Add(1)

	return keep.Status(ctx, r.client, site, func(ctx context.Context, site *Site) (ctrl.Result, error) {
		mailbox := keep.External[string]{
			Condition: "Created",
			Find: func() (*string, error) {
				if !r.hasMailbox(site.Name) {
					return nil, nil
				}
				return &site.Name, nil
			},
			Place:      func(context.Context) (string, error) { return site.Name, nil },
			Cluster:    &keep.ClusterID{Override: "test"},
			ClusterOf:  func(*string) string { return "test" },
			Claim:      func(context.Context, *string, string) error { return nil },
			CreateWait: time.Hour,
		}

		token := &corev1.Secret{ObjectMeta: r.named("token")}
		done, err := mailbox.FinalizerUsing(ctx, r.client, site, mailboxFinalizer, token, func(*string) error {
			r.mailboxes.Delete(site.Name)
			return nil
		})
		if done {
			return ctrl.Result{}, err
		}
		_, err = mailbox.Ensure(ctx, r.client, site, func() error {
			r.mailboxes.Store(site.Name, true)
			return nil
		})
		return ctrl.Result{}, err
	})
}

func (f *mailFixture) hasMailbox(name string) bool {
	_, found := f.mailboxes.Load(name)
	return found
}

func (f *mailFixture) reconcilesOf(name string) *atomic.Int32 {
	count, _ := f.reconciles.LoadOrStore(name, new(atomic.Int32))
	return count.(*atomic.Int32)
}

// addSite creates a Site, makes it f.site, and waits until it is ready.
func (f *mailFixture) addSite(name string) *Site {
	f.Helper()
	f.site = &Site{ObjectMeta: f.named(name), Spec: f.site.Spec}
	f.create(f.site)
	f.waitForMailbox()
	return f.site
}

func (f *mailFixture) waitForMailbox() {
	f.Helper()
	f.waitUntilTrue("the Site is ready", func() bool {
		f.reload(f.site)
		return meta.IsStatusConditionTrue(f.site.Status.Conditions, "Ready")
	})
	expect.Equal(f, "the Site has a mailbox", f.hasMailbox(f.site.Name), true)
}

func (f *mailFixture) deleteAndWait(obj client.Object) {
	f.Helper()
	f.delete(obj)
	f.waitUntilTrue(obj.GetName()+" is gone", func() bool { return !f.exists(obj) })
}

func TestExternalWorksWhileAdmissionDeniesItsAnnotations(t *testing.T) {
	f := newMailFixture(t)
	f.denyWrites("UPDATE", "sites", f.site, func(_ context.Context, req admission.Request) admission.Response {
		if *req.DryRun || bytes.Contains(req.Object.Raw, []byte("external.wherry.dev/")) {
			return admission.Denied("no annotations")
		}
		return admission.Allowed("")
	})
	f.startMailOperator()
	f.waitForMailbox()

	f.delete(f.token)
	f.deleteAndWait(f.site)
	expect.Equal(t, "the mailbox exists", f.hasMailbox("a"), false)
	expect.Equal(t, "the Secret exists", f.exists(f.token), false)
}

func TestExternalLetsAParentOverwriteItsAnnotations(t *testing.T) {
	f := newMailFixture(t)
	f.startMailOperator()
	f.waitForMailbox()

	// The annotation comes back only once. The new generation shows when the operator has seen the
	// Site without it.
	for round, want := range []int{1, 0} {
		f.patch(f.site, fmt.Sprintf(`{"metadata":{"annotations":null},"spec":{"image":"web:%d"}}`, round+2))
		f.waitUntilTrue("the change is reconciled", func() bool {
			f.reload(f.site)
			return f.readyCondition().ObservedGeneration == f.site.Generation
		})
		expect.Equal(t, "annotations", len(f.site.Annotations), want)
	}

	f.deleteAndWait(f.site)
	expect.Equal(t, "the mailbox exists", f.hasMailbox("a"), false)
}

func TestRenamedRestoreGetsAResourceOnlyOnRequest(t *testing.T) {
	f := newMailFixture(t)
	f.startMailOperator()
	f.waitForMailbox()
	f.reload(f.site)

	restored := &Site{ObjectMeta: f.named("b"), Spec: f.site.Spec}
	restored.Annotations, restored.Finalizers = f.site.Annotations, f.site.Finalizers
	f.site = restored
	f.create(restored)
	f.waitForConditions(stalled("Copied"))
	expect.Equal(t, "the copy has a mailbox", f.hasMailbox("b"), false)

	_, annotation, _ := strings.Cut(f.readyCondition().Message, "kubectl annotate site.example.com b -n "+f.ns+" --overwrite ")
	key, value, _ := strings.Cut(annotation, "=")
	f.patch(restored, fmt.Sprintf(`{"metadata":{"annotations":{%q:%q}}}`, key, value))
	f.waitForMailbox()

	// The annotation is still there, but no longer fits.
	f.deleteAndWait(restored)
	expect.Equal(t, "the copy has a mailbox", f.hasMailbox("b"), false)
	expect.Equal(t, "the original has a mailbox", f.hasMailbox("a"), true)
}

// The server judges the patch in the message, which must remove no other finalizer.
func TestCommandSkipsACleanUpWithoutItsSecret(t *testing.T) {
	f := newFixture(t)
	f.patch(f.site, `{"metadata":{"finalizers":["example.com/other","example.com/dns"]}}`)
	f.delete(f.site)
	f.reload(f.site)

	secret := &corev1.Secret{ObjectMeta: f.named("lost")}
	_, err := keep.FinalizerUsing(t.Context(), liveClient, f.site, "example.com/dns", secret, func() error { return nil })
	if err == nil {
		t.Fatal("got no error, want the deletion to wait")
	}

	_, quoted, _ := strings.Cut(err.Error(), "kubectl patch site.example.com a -n "+f.ns+" --type=json -p ")
	f.must(liveClient.Patch(t.Context(), f.site, client.RawPatch(types.JSONPatchType, []byte(strings.Trim(quoted, "'")))))
	expect.Equal(t, "finalizers", f.site.Finalizers, []string{"example.com/other"})
}

// Users come and go without waking each other, but a new token still wakes them.
func TestFinalizersOfASecretWakeNoUser(t *testing.T) {
	f := newMailFixture(t)
	f.startMailOperator()
	f.waitForMailbox()
	count := f.reconcilesOf("a")

	// A single worker reconciles in order, so "a" is idle once a later Site is ready.
	f.addSite("b")
	before := count.Load()
	for _, name := range []string{"c", "d", "e"} {
		f.deleteAndWait(f.addSite(name))
	}
	expect.Equal(t, "reconciles while other Sites came and went", count.Load()-before, 0)

	before = count.Load()
	f.patch(f.token, `{"stringData":{"token":"new"}}`)
	f.waitUntilTrue("the new token wakes its user", func() bool { return count.Load() > before })
}

func TestEventNamesThePausedUserOfASharedFinalizer(t *testing.T) {
	f := newMailFixture(t)
	paused := &Site{ObjectMeta: f.named("paused"), Spec: f.site.Spec}
	paused.Finalizers = []string{mailboxFinalizer}
	f.create(paused)
	f.startMailOperator()

	sites := []*Site{f.site}
	f.waitForMailbox()
	for i := range 5 { // the last one gets the shared finalizer
		sites = append(sites, f.addSite(fmt.Sprint("site-", i)))
	}
	for _, site := range sites {
		f.deleteAndWait(site)
	}

	f.delete(f.token)
	f.waitUntilTrue("an event on the Secret names the paused Site", func() bool {
		var events corev1.EventList
		f.must(liveClient.List(t.Context(), &events, client.InNamespace(f.ns),
			client.MatchingFields{"involvedObject.kind": "Secret", "involvedObject.uid": string(f.token.UID)}))
		return len(events.Items) > 0 && strings.Contains(events.Items[0].Message, "Site "+f.ns+"/paused")
	})

	f.removeFinalizers(paused)
	f.waitUntilTrue("the Secret is gone", func() bool { return !f.exists(f.token) })
}
