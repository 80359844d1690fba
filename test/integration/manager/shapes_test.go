// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/shards"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/webhook"
	"github.com/wherry-dev/wherry/webhook/admission"
)

const (
	tenants     = 12
	shapeShards = 6
	parentIndex = "parent"
)

// shape is a kind of operator. Each gives every parent one ConfigMap with a generated name, which repeats the parent's
// annotations, and deletes it if the parent is gone.
type shape struct {
	clusterScoped bool // parents are ClusterRoles instead of ServiceAccounts
	central       bool // children also repeat one Secret
	webhook       bool // a webhook notes in a parent how many children it has
}

// trial is one run of an operator, with objects of its own.
type trial struct {
	*testing.T
	shape
	id      string
	sharded bool
	created atomic.Int32 // children
}

// TestShardsGiveTheSameResult runs operators with one manager, and with three replicas that come and go.
func TestShardsGiveTheSameResult(t *testing.T) {
	for name, s := range map[string]shape{"namespaced": {}, "cluster-scoped": {clusterScoped: true}, "central": {central: true}, "webhook": {webhook: true}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			want := (&trial{T: t, shape: s, id: unique(name)}).run(nil)
			(&trial{T: t, shape: s, id: unique(name), sharded: true}).run(want)
		})
	}
}

// run changes the objects step by step, and returns the state after each step. If want is set, they must be the same.
func (t *trial) run(want [][]string) (states [][]string) {
	for i := range tenants {
		t.must(live.Create(t.Context(), &corev1.Namespace{ObjectMeta: t.meta("", t.tenant(i))}), live.Create(t.Context(), t.parent(t.tenant(i))))
	}
	t.must(live.Create(t.Context(), t.secret()))
	replicas := []*working{t.start(t.webhook)}
	for t.sharded && len(replicas) < 3 {
		replicas = append(replicas, t.start(false))
	}
	for n, step := range t.steps() {
		// Before parents are deleted: a cache may show that later than the deletion of their children.
		if created := t.created.Load(); step.children < tenants && created != 2*tenants {
			t.Errorf("%d children were created, want two for each of %d parents", created, tenants)
		}
		step.change()
		if t.sharded && step.moves {
			t.must(replicas[1].stop())
			replicas = append(slices.Delete(replicas, 1, 2), t.start(false))
		}
		eventually(t.T, timeout, fmt.Sprint("step ", n, " is done, and the shards are divided"), func() bool {
			return slices.Equal(t.values(), slices.Repeat([]string{step.value}, step.children)) &&
				(!t.sharded || !slices.ContainsFunc(replicas, func(w *working) bool { return w.shards.Load() != shapeShards/3 }))
		})
		if states = append(states, t.state()); want != nil && !slices.Equal(states[n], want[n]) {
			t.Errorf("step %d: with shards %q, without %q", n, states[n], want[n])
		}
	}
	for _, r := range replicas {
		t.must(r.stop())
	}
	return states
}

type step struct {
	change   func()
	moves    bool // a replica is replaced meanwhile; the other steps show that events arrive without that
	children int
	value    string // of each
}

func (t *trial) steps() []step {
	each := func(n int, do func(name string) error) func() {
		return func() {
			for i := range n {
				t.must(do(t.tenant(i)))
			}
		}
	}
	annotate := func(obj client.Object, value string) error {
		before := obj.DeepCopyObject().(client.Object)
		obj.SetAnnotations(map[string]string{"value": value})
		return live.Patch(t.Context(), obj, client.MergeFrom(before))
	}
	counted, secret := map[bool]string{true: "1"}[t.webhook], map[bool]string{true: "s"}[t.central]
	return []step{
		{func() {}, true, tenants, ""},
		{each(tenants, func(name string) error { return annotate(t.parent(name), "p") }), true, tenants, "p" + counted},
		{func() { t.must(annotate(t.secret(), "s")) }, false, tenants, "p" + counted + secret},
		{each(tenants, func(name string) error {
			return live.DeleteAllOf(t.Context(), &corev1.ConfigMap{}, client.InNamespace(name))
		}), false, tenants, "p" + counted + secret},
		{each(4, func(name string) error { return live.Delete(t.Context(), t.parent(name)) }), true, tenants - 4, "p" + counted + secret},
	}
}

func (t *trial) must(errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// tenant returns the name of a parent and of its namespace.
func (t *trial) tenant(i int) string { return fmt.Sprintf("%02d-%s", i, t.id) }

func (t *trial) meta(namespace, name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: namespace, Name: name, Labels: map[string]string{shardLabel: t.id}}
}

func (t *trial) secret() *corev1.Secret { return &corev1.Secret{ObjectMeta: t.meta("default", t.id)} }

func (t *trial) parent(name string) client.Object {
	if t.clusterScoped {
		return &rbacv1.ClusterRole{ObjectMeta: t.meta("", name)}
	}
	return &corev1.ServiceAccount{ObjectMeta: t.meta(name, name)}
}

// state returns the number of the tenant, in two digits, and the value of each child.
func (t *trial) state() (all []string) {
	var list corev1.ConfigMapList
	t.must(live.List(t.Context(), &list, client.MatchingLabels{shardLabel: t.id}))
	for _, child := range list.Items {
		all = append(all, child.Namespace[:2]+child.Data["value"])
	}
	return all
}

func (t *trial) values() []string {
	all := t.state()
	for i := range all {
		all[i] = all[i][2:]
	}
	return all
}

// working is a replica that counts its shards.
type working struct {
	replica
	shards atomic.Int32
}

func (t *trial) start(serves bool) *working {
	w, o := &working{}, options(t.id)
	o.Cache.DefaultLabelSelector = labels.SelectorFromSet(labels.Set{shardLabel: t.id})
	if serves {
		o.WebhookServer = t.installWebhook()
	}
	setup := func(m manager.Manager) error {
		return errors.Join(t.setup(m), m.Add(manager.RunnableFunc(func(ctx context.Context) error {
			w.shards.Add(1)
			<-ctx.Done()
			w.shards.Add(-1)
			return nil
		})))
	}
	var err error
	if t.sharded {
		w.Manager, err = shards.NewManager(config, o, shards.Options{
			Count: shapeShards, Setup: setup, ByUID: []client.Object{&rbacv1.ClusterRole{}}, Whole: []client.Object{&corev1.Secret{}},
		})
	} else if w.Manager, err = manager.New(config, o); err == nil {
		err = setup(w.Manager)
	}
	t.must(err)
	if serves {
		w.GetWebhookServer().Register("/count", admission.WithDefaulter(w.GetScheme(), childCounter{w.GetClient()}))
	}
	ctx, cancel := context.WithCancel(t.Context())
	w.cancel, w.ended = cancel, make(chan error, 1)
	go func() { w.ended <- w.Start(ctx) }()
	eventually(t.T, timeout, "the server calls the webhook", func() bool {
		parent := t.parent(t.tenant(0))
		return !serves || live.Update(ctx, parent, client.DryRunAll) == nil && parent.GetAnnotations()["children"] != ""
	})
	return w
}

func (t *trial) installWebhook() webhook.Server {
	host, port, err := net.SplitHostPort(freeAddress(t.T))
	t.must(err)
	number, err := strconv.Atoi(port)
	o := &envtest.WebhookInstallOptions{LocalServingHost: host, LocalServingPort: number, MutatingWebhooks: []*admissionv1.MutatingWebhookConfiguration{{
		ObjectMeta: t.meta("", t.id),
		Webhooks: []admissionv1.MutatingWebhook{{
			Name: "count.example.com", AdmissionReviewVersions: []string{"v1"}, SideEffects: new(admissionv1.SideEffectClassNone),
			ClientConfig:   admissionv1.WebhookClientConfig{URL: new("https://" + net.JoinHostPort(host, port) + "/count")},
			ObjectSelector: &metav1.LabelSelector{MatchLabels: map[string]string{shardLabel: t.id}},
			Rules: []admissionv1.RuleWithOperations{{
				Operations: []admissionv1.OperationType{admissionv1.Update},
				Rule:       admissionv1.Rule{APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{"serviceaccounts"}},
			}},
		}},
	}}}
	t.must(err, o.Install(config))
	t.Cleanup(func() { t.must(o.Cleanup()) })
	return webhook.NewServer(webhook.Options{Host: host, Port: number, CertDir: o.LocalServingCertDir})
}

type childCounter struct{ client.Reader }

func (c childCounter) Default(ctx context.Context, parent *corev1.ServiceAccount) error {
	var list corev1.ConfigMapList
	err := c.List(ctx, &list, client.MatchingFields{parentIndex: parent.Name})
	metav1.SetMetaDataAnnotation(&parent.ObjectMeta, "children", strconv.Itoa(len(list.Items)))
	return err
}

func (t *trial) setup(m manager.Manager) error {
	err := m.GetFieldIndexer().IndexField(t.Context(), &corev1.ConfigMap{}, parentIndex, func(child client.Object) []string {
		return []string{metav1.GetControllerOf(child).Name}
	})
	b := ctrl.NewControllerManagedBy(m).For(t.parent("")).Owns(&corev1.ConfigMap{})
	if t.central {
		b.Watches(&corev1.Secret{}, handler.EnqueueRequestsFromMapFunc(func(ctx context.Context, _ client.Object) (all []ctrl.Request) {
			var list corev1.ServiceAccountList
			_ = m.GetClient().List(ctx, &list) // it fails if the shard stops
			for _, parent := range list.Items {
				all = append(all, ctrl.Request{NamespacedName: client.ObjectKeyFromObject(&parent)})
			}
			return all
		}))
	}
	return errors.Join(err, b.Complete(reconcile.Func(func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
		// The server may still apply a cancelled write, after the next owner has looked.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 20*time.Second)
		defer cancel()
		return ctrl.Result{}, t.reconcile(ctx, m.GetClient(), req)
	})))
}

func (t *trial) reconcile(ctx context.Context, c client.Client, req ctrl.Request) error {
	parent, secret, children := t.parent(""), t.secret(), &corev1.ConfigMapList{}
	err := c.Get(ctx, req.NamespacedName, parent)
	if apierrors.IsNotFound(err) {
		return c.DeleteAllOf(ctx, &corev1.ConfigMap{}, client.InNamespace(req.Name))
	}
	if err == nil && t.central {
		err = c.Get(ctx, client.ObjectKeyFromObject(secret), secret)
	}
	if err = cmp.Or(err, c.List(ctx, children, client.InNamespace(req.Namespace), client.MatchingFields{parentIndex: req.Name})); err != nil {
		return err
	}
	data := map[string]string{"value": parent.GetAnnotations()["value"] + parent.GetAnnotations()["children"] + secret.Annotations["value"]}
	if len(children.Items) > 0 {
		children.Items[0].Data = data
		return c.Update(ctx, &children.Items[0])
	}
	child := &corev1.ConfigMap{ObjectMeta: t.meta(req.Name, ""), Data: data}
	child.GenerateName = "child-"
	t.created.Add(1)
	return errors.Join(ctrl.SetControllerReference(parent, child, c.Scheme()), c.Create(ctx, child))
}
