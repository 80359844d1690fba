// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keeptest

import (
	"context"
	"errors"
	"maps"
	"strings"
	"testing"
	"time"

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
	RecordAnnotation = "external.wherry.dev/Created"
	MailboxFinalizer = "example.com/mailbox"
)

// A Mailbox is an external resource. Its tag names a cluster.
type Mailbox struct{ Tag string }

// mailHost is a fake provider. A token is the name of an account, followed by a dash and any text.
type mailHost struct {
	Mailboxes map[string]*Mailbox // by ACCOUNT/NAME
	Creations int

	Suffix    string // is added to the name of each new mailbox
	DropsTags bool
	FindErr   error
	CreateErr error // is returned instead of creating a mailbox
	DeleteErr error // is returned after the deletion has worked
}

// MailOperator reconciles the Site "blog" as the external template does. Use it in a synctest
// bubble.
type MailOperator struct {
	*Fixture
	Host *mailHost

	Cluster *keep.ClusterID
	Prefix  string // is part of each mailbox's name, like a cluster's name
	Retain  bool
	Plain   bool // the program sets neither Place nor Cluster, and calls the function FinalizerUsing

	Undeclared bool // together with Plain: the program sets neither NoPlace nor NoCluster
	Recreate   bool

	OnCreate, OnCleanUp func()
	Events              []string
}

// NewMailOperator returns an operator in a new cluster, with the Site and the Secret "token".
func NewMailOperator(t *testing.T, host *mailHost) *MailOperator {
	if host == nil {
		host = &mailHost{Mailboxes: map[string]*Mailbox{}}
	}
	m := &MailOperator{Fixture: NewFixture(t), Host: host, Cluster: &keep.ClusterID{}, OnCreate: func() {}, OnCleanUp: func() {}}
	m.PatchAsUser(m.Site, RemoveFinalizers)
	m.CreateAsUser(NamespaceNamed("kube-system"))
	m.CreateSecret()
	return m
}

// RunWithAndWithoutPlace runs test for a program that sets Place, and for one that does not.
func RunWithAndWithoutPlace(t *testing.T, test func(*testing.T, *MailOperator)) {
	for name, plain := range map[string]bool{"with Place": false, "without Place": true} {
		RunInBubble(t, name, func(t *testing.T) {
			m := NewMailOperator(t, nil)
			m.Plain = plain
			test(t, m)
		})
	}
}

func (m *MailOperator) External(secret *corev1.Secret) (keep.External[Mailbox], func() string) {
	place := func() string {
		if len(secret.Data) == 0 {
			m.T.Error("the provider was called with an empty Secret")
		}
		account, _, _ := strings.Cut(string(secret.Data["token"]), "-")
		return account + "/" + m.Prefix + m.Site.Name
	}
	e := keep.External[Mailbox]{
		Condition: "Created",
		Find: func() (*Mailbox, error) {
			if strings.HasPrefix(place(), "revoked/") {
				return nil, ErrBadToken
			}
			return m.Host.Mailboxes[place()], m.Host.FindErr
		},
		CreateWait:  CreateWait,
		NeedsPerson: func(err error) bool { return strings.HasPrefix(err.Error(), ErrBadToken.Error()) },
		Retain:      m.Retain,
		Recreate:    m.Recreate,
	}
	if m.Plain {
		e.NoPlace, e.NoCluster = !m.Undeclared, !m.Undeclared
		return e, place
	}

	e.Place = func(context.Context) (string, error) { return place(), nil }
	e.Cluster, e.Events = m.Cluster, m
	e.ClusterOf = func(found *Mailbox) string { return found.Tag }
	e.Claim = func(_ context.Context, _ *Mailbox, cluster string) error {
		if !m.Host.DropsTags {
			m.Host.Mailboxes[place()] = &Mailbox{Tag: cluster}
		}
		return nil
	}
	return e, place
}

func (m *MailOperator) Sync(ctx context.Context) error {
	secret := SecretNamed("token")
	e, place := m.External(secret)
	remove := func(*Mailbox) error {
		m.OnCleanUp()
		delete(m.Host.Mailboxes, place())
		return m.Host.DeleteErr
	}

	var done bool
	var err error
	if m.Plain {
		cleanUp := func() error {
			place() // many cleanups build their client first
			return e.Delete(ctx, m.Fixture, m.Site, remove)
		}
		done, err = keep.FinalizerUsing(ctx, m.Fixture, m.Site, MailboxFinalizer, secret, cleanUp)
	} else {
		done, err = e.FinalizerUsing(ctx, m.Fixture, m.Site, MailboxFinalizer, secret, remove)
	}
	if done {
		return err
	}

	desired := &Mailbox{}
	if !m.Plain {
		if desired.Tag, err = m.Cluster.Get(ctx, m.Fixture); err != nil {
			return err
		}
	}
	return OnlyError(e.Ensure(ctx, m.Fixture, m.Site, func() error {
		if m.Host.CreateErr != nil {
			return m.Host.CreateErr
		}
		m.Host.Creations++
		m.Host.Mailboxes[place()+m.Host.Suffix] = desired
		m.OnCreate()
		return nil
	}))
}

func (m *MailOperator) Reconcile() error {
	m.T.Helper()
	return m.ReconcileWith(m.Sync)
}

// ReconcileWith runs work in Status, unless the Site is gone.
func (m *MailOperator) ReconcileWith(work func(context.Context) error) error {
	if err := m.Client.Get(m.T.Context(), client.ObjectKeyFromObject(m.Site), m.Site); err != nil {
		return client.IgnoreNotFound(err)
	}
	return m.RunInStatus(work)
}

// WantReason reconciles once, checks the reason of the Ready condition, and returns its message.
func (m *MailOperator) WantReason(want string) string {
	m.T.Helper()
	err := m.Reconcile()
	ready := ReadyCondition(m.Site)
	if ready == nil || ready.Reason != want {
		m.T.Fatalf("got Ready %+v and the error %v, want the reason %s", ready, err, want)
	}
	return ready.Message
}

// WantDeletionEnds reconciles once, and checks that the Site is gone and how many mailboxes are left.
func (m *MailOperator) WantDeletionEnds(wantLeft int) {
	m.T.Helper()
	Must(m.T, m.Reconcile())
	m.WantGone(Clone(m.Site))
	expect.Equal(m.T, "mailboxes left", len(m.Host.Mailboxes), wantLeft)
}

// RunCommandIn carries out the kubectl command with which message ends.
func (m *MailOperator) RunCommandIn(message string) {
	m.T.Helper()
	RunLastCommand(m.T, m.Client, m.Site, message)
}

// RunLastCommand carries out the kubectl command with which message ends, and updates site.
func RunLastCommand(t *testing.T, c client.Client, site *Site, message string) {
	t.Helper()
	target := " site.example.com " + site.Name + " -n default "
	if _, body, found := strings.Cut(message, "kubectl patch"+target+"--type=json -p "); found {
		Must(t, client.IgnoreNotFound(c.Patch(t.Context(), site, client.RawPatch(types.JSONPatchType, []byte(strings.Trim(body, "'"))))))
		return
	}

	_, annotation, found := strings.Cut(message, "kubectl annotate"+target+"--overwrite ")
	if !found {
		t.Fatalf("got the message %q, want one with a kubectl command", message)
	}
	key, value, _ := strings.Cut(annotation, "=")
	Must(t, c.Patch(t.Context(), site, client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"annotations":{"`+key+`":"`+value+`"}}}`))))
}

func (m *MailOperator) Annotate(key, value string) {
	m.T.Helper()
	m.PatchAsUser(m.Site, `{"metadata":{"annotations":{"`+key+`":"`+value+`"}}}`)
}

func (m *MailOperator) CreateSecret() {
	m.CreateAsUser(&corev1.Secret{ObjectMeta: Named("token"), Data: map[string][]byte{"token": []byte("main-1")}})
}

func (m *MailOperator) SetToken(token string) {
	m.T.Helper()
	secret := SecretNamed("token")
	m.Reload(secret)
	secret.Data["token"] = []byte(token)
	Must(m.T, m.Update(m.T.Context(), secret))
}

// ForceOut removes an object in spite of its finalizers.
func (m *MailOperator) ForceOut(obj client.Object) {
	m.T.Helper()
	err := m.Client.Patch(m.T.Context(), obj, client.RawPatch(types.MergePatchType, []byte(RemoveFinalizers)))
	if err == nil {
		err = m.Client.Delete(m.T.Context(), obj)
	}
	if err != nil && !apierrors.IsNotFound(err) {
		m.T.Fatal(err)
	}
}

// Restore replaces the Site with one that has the annotations and finalizers of backup, but neither
// its UID nor its status.
func (m *MailOperator) Restore(backup *Site, name string) {
	m.T.Helper()
	restored := &Site{ObjectMeta: metav1.ObjectMeta{
		Namespace: "default", Name: name, Annotations: maps.Clone(backup.Annotations), Finalizers: []string{MailboxFinalizer},
	}}
	m.ForceOut(SiteNamed(name))
	m.CreateAsUser(restored)
	m.Site = restored
}

func (m *MailOperator) Eventf(_, _ runtime.Object, _, reason, _, _ string, _ ...any) {
	m.Events = append(m.Events, reason)
}

func (m *MailOperator) AnnotatedEventf(_, _ runtime.Object, _ map[string]string, _, reason, _, _ string, _ ...any) {
	m.Events = append(m.Events, reason)
}

// CreateWait is how long the fake provider may take to show a new record.
const CreateWait = 5 * time.Minute

var (
	ErrRateLimit = errors.New("429") // proves that the provider has done nothing
	ErrBadToken  = errors.New("401") // lasts until a person fixes the credentials
)
