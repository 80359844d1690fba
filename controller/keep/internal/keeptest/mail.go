// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"maps"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

const (
	recordAnnotation = "external.wherry.dev/Created"
	mailboxFinalizer = "example.com/mailbox"
)

// A mailbox is an external resource. Its tag names a cluster.
type mailbox struct{ tag string }

// mailHost is a fake provider. A token is the name of an account, followed by a dash and any text.
type mailHost struct {
	mailboxes map[string]*mailbox // by ACCOUNT/NAME
	creations int

	suffix    string // is added to the name of each new mailbox
	dropsTags bool
	findErr   error
	createErr error // is returned instead of creating a mailbox
	deleteErr error // is returned after the deletion has worked
}

// mailOperator reconciles the Site "blog" as the external template does. Use it in a synctest
// bubble.
type mailOperator struct {
	*fixture
	host *mailHost

	cluster *keep.ClusterID
	prefix  string // is part of each mailbox's name, like a cluster's name
	retain  bool
	plain   bool // the program sets neither Place nor Cluster, and calls the function FinalizerUsing

	undeclared bool // together with plain: the program sets neither NoPlace nor NoCluster
	recreate   bool

	onCreate, onCleanUp func()
	events              []string
}

// newMailOperator returns an operator in a new cluster, with the Site and the Secret "token".
func newMailOperator(t *testing.T, host *mailHost) *mailOperator {
	if host == nil {
		host = &mailHost{mailboxes: map[string]*mailbox{}}
	}
	m := &mailOperator{fixture: newFixture(t), host: host, cluster: &keep.ClusterID{}, onCreate: func() {}, onCleanUp: func() {}}
	m.patchAsUser(m.site, removeFinalizers)
	m.createAsUser(namespaceNamed("kube-system"))
	m.createSecret()
	return m
}

// runWithAndWithoutPlace runs test for a program that sets Place, and for one that does not.
func runWithAndWithoutPlace(t *testing.T, test func(*testing.T, *mailOperator)) {
	for name, plain := range map[string]bool{"with Place": false, "without Place": true} {
		runInBubble(t, name, func(t *testing.T) {
			m := newMailOperator(t, nil)
			m.plain = plain
			test(t, m)
		})
	}
}

func (m *mailOperator) external(secret *corev1.Secret) (keep.External[mailbox], func() string) {
	place := func() string {
		if len(secret.Data) == 0 {
			m.t.Error("the provider was called with an empty Secret")
		}
		account, _, _ := strings.Cut(string(secret.Data["token"]), "-")
		return account + "/" + m.prefix + m.site.Name
	}
	e := keep.External[mailbox]{
		Condition: "Created",
		Find: func() (*mailbox, error) {
			if strings.HasPrefix(place(), "revoked/") {
				return nil, errBadToken
			}
			return m.host.mailboxes[place()], m.host.findErr
		},
		CreateWait:  createWait,
		NeedsPerson: func(err error) bool { return strings.HasPrefix(err.Error(), errBadToken.Error()) },
		Retain:      m.retain,
		Recreate:    m.recreate,
	}
	if m.plain {
		e.NoPlace, e.NoCluster = !m.undeclared, !m.undeclared
		return e, place
	}

	e.Place = func(context.Context) (string, error) { return place(), nil }
	e.Cluster, e.Events = m.cluster, m
	e.ClusterOf = func(found *mailbox) string { return found.tag }
	e.Claim = func(_ context.Context, _ *mailbox, cluster string) error {
		if !m.host.dropsTags {
			m.host.mailboxes[place()] = &mailbox{tag: cluster}
		}
		return nil
	}
	return e, place
}

func (m *mailOperator) sync(ctx context.Context) error {
	secret := secretNamed("token")
	e, place := m.external(secret)
	remove := func(*mailbox) error {
		m.onCleanUp()
		delete(m.host.mailboxes, place())
		return m.host.deleteErr
	}

	var done bool
	var err error
	if m.plain {
		cleanUp := func() error {
			place() // many cleanups build their client first
			return e.Delete(ctx, m.fixture, m.site, remove)
		}
		done, err = keep.FinalizerUsing(ctx, m.fixture, m.site, mailboxFinalizer, secret, cleanUp)
	} else {
		done, err = e.FinalizerUsing(ctx, m.fixture, m.site, mailboxFinalizer, secret, remove)
	}
	if done {
		return err
	}

	desired := &mailbox{}
	if !m.plain {
		if desired.tag, err = m.cluster.Get(ctx, m.fixture); err != nil {
			return err
		}
	}
	return onlyError(e.Ensure(ctx, m.fixture, m.site, func() error {
		if m.host.createErr != nil {
			return m.host.createErr
		}
		m.host.creations++
		m.host.mailboxes[place()+m.host.suffix] = desired
		m.onCreate()
		return nil
	}))
}

func (m *mailOperator) reconcile() error {
	m.t.Helper()
	return m.reconcileWith(m.sync)
}

// reconcileWith runs work in Status, unless the Site is gone.
func (m *mailOperator) reconcileWith(work func(context.Context) error) error {
	if err := m.Client.Get(m.t.Context(), client.ObjectKeyFromObject(m.site), m.site); err != nil {
		return client.IgnoreNotFound(err)
	}
	return m.runInStatus(work)
}

// wantReason reconciles once, checks the reason of the Ready condition, and returns its message.
func (m *mailOperator) wantReason(want string) string {
	m.t.Helper()
	err := m.reconcile()
	ready := readyCondition(m.site)
	if ready == nil || ready.Reason != want {
		m.t.Fatalf("got Ready %+v and the error %v, want the reason %s", ready, err, want)
	}
	return ready.Message
}

// wantDeletionEnds reconciles once, and checks that the Site is gone and how many mailboxes are left.
func (m *mailOperator) wantDeletionEnds(wantLeft int) {
	m.t.Helper()
	must(m.t, m.reconcile())
	m.wantGone(clone(m.site))
	expect.Equal(m.t, "mailboxes left", len(m.host.mailboxes), wantLeft)
}

// runCommandIn carries out the kubectl command with which message ends.
func (m *mailOperator) runCommandIn(message string) {
	m.t.Helper()
	runLastCommand(m.t, m.Client, m.site, message)
}

// runLastCommand carries out the kubectl command with which message ends, and updates site.
func runLastCommand(t *testing.T, c client.Client, site *Site, message string) {
	t.Helper()
	target := " site.example.com " + site.Name + " -n default "
	if _, body, found := strings.Cut(message, "kubectl patch"+target+"--type=json -p "); found {
		must(t, client.IgnoreNotFound(c.Patch(t.Context(), site, client.RawPatch(types.JSONPatchType, []byte(strings.Trim(body, "'"))))))
		return
	}

	_, annotation, found := strings.Cut(message, "kubectl annotate"+target+"--overwrite ")
	if !found {
		t.Fatalf("got the message %q, want one with a kubectl command", message)
	}
	key, value, _ := strings.Cut(annotation, "=")
	must(t, c.Patch(t.Context(), site, client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"annotations":{"`+key+`":"`+value+`"}}}`))))
}

func (m *mailOperator) annotate(key, value string) {
	m.t.Helper()
	m.patchAsUser(m.site, `{"metadata":{"annotations":{"`+key+`":"`+value+`"}}}`)
}

func (m *mailOperator) createSecret() {
	m.createAsUser(&corev1.Secret{ObjectMeta: named("token"), Data: map[string][]byte{"token": []byte("main-1")}})
}

func (m *mailOperator) setToken(token string) {
	m.t.Helper()
	secret := secretNamed("token")
	m.reload(secret)
	secret.Data["token"] = []byte(token)
	must(m.t, m.Update(m.t.Context(), secret))
}

// forceOut removes an object in spite of its finalizers.
func (m *mailOperator) forceOut(obj client.Object) {
	m.t.Helper()
	err := m.Client.Patch(m.t.Context(), obj, client.RawPatch(types.MergePatchType, []byte(removeFinalizers)))
	if err == nil {
		err = m.Client.Delete(m.t.Context(), obj)
	}
	if err != nil && !apierrors.IsNotFound(err) {
		m.t.Fatal(err)
	}
}

// restore replaces the Site with one that has the annotations and finalizers of backup, but neither
// its UID nor its status.
func (m *mailOperator) restore(backup *Site, name string) {
	m.t.Helper()
	restored := &Site{ObjectMeta: metav1.ObjectMeta{
		Namespace: "default", Name: name, Annotations: maps.Clone(backup.Annotations), Finalizers: []string{mailboxFinalizer},
	}}
	m.forceOut(siteNamed(name))
	m.createAsUser(restored)
	m.site = restored
}

func (m *mailOperator) Eventf(_, _ runtime.Object, _, reason, _, _ string, _ ...any) {
	m.events = append(m.events, reason)
}

func (m *mailOperator) AnnotatedEventf(_, _ runtime.Object, _ map[string]string, _, reason, _, _ string, _ ...any) {
	m.events = append(m.events, reason)
}
