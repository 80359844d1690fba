// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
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
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/manager/shards"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/webhook"
	"github.com/wherry-dev/wherry/webhook/admission"
)

const (
	tenants      = 12 // each has a namespace and one parent
	replicaCount = 3
	totalShards  = 6
	parentIndex  = "parent" // finds children by the name of their parent
)

// operatorDesign selects a variant of the test's operator. Each variant gives every parent one
// child: a ConfigMap with a generated name, whose value is built from the parent's annotations. It
// deletes the child if the parent is gone.
type operatorDesign struct {
	clusterScoped bool // parents are ClusterRoles instead of ServiceAccounts
	sharedSecret  bool // the value also includes an annotation of one Secret that all share
	webhook       bool // a webhook notes in a parent how many children it has
}

// operatorRun is one run of an operator, with objects of its own.
type operatorRun struct {
	*testing.T
	operatorDesign
	id      string
	sharded bool
	created atomic.Int32 // children
}

// Sharding must not change what an operator does. Each design runs through the same steps twice:
// with one ordinary manager, and with sharded replicas that come and go.
func TestShardsGiveTheSameResult(t *testing.T) {
	designs := map[string]operatorDesign{
		"namespaced":     {},
		"cluster-scoped": {clusterScoped: true},
		"central":        {sharedSecret: true},
		"webhook":        {webhook: true},
	}
	for name, design := range designs {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			plain := &operatorRun{T: t, operatorDesign: design, id: unique(name)}
			want := plain.run()

			sharded := &operatorRun{T: t, operatorDesign: design, id: unique(name), sharded: true}
			expect.Equal(t, "children after each step", sharded.run(), want)
		})
	}
}

// run performs the steps, and returns the children after each, by the name of the step.
func (t *operatorRun) run() map[string][]childState {
	for i := range tenants {
		t.must(live.Create(t.Context(), &corev1.Namespace{ObjectMeta: t.objectMeta("", t.tenant(i))}))
		t.must(live.Create(t.Context(), t.parent(t.tenant(i))))
	}
	t.must(live.Create(t.Context(), t.secret()))

	// Only the first replica serves the webhook. It is never replaced.
	const withoutWebhook = false
	replicas := []*countingReplica{t.addReplica(t.webhook)}
	for t.sharded && len(replicas) < replicaCount {
		replicas = append(replicas, t.addReplica(withoutWebhook))
	}

	states := map[string][]childState{}
	for _, step := range t.steps() {
		// Each child was created once, and again after its deletion. Count before parents are
		// deleted, because a cache may show that later than the deletion of their children.
		if step.wantChildren < tenants {
			expect.Equal(t, "created children", t.created.Load(), 2*tenants)
		}

		step.change()
		if t.sharded && step.replaceReplica {
			t.must(replicas[1].stop())
			replicas = append(slices.Delete(replicas, 1, 2), t.addReplica(withoutWebhook))
		}

		// Record the list that ends the wait, because a later one may briefly have an extra child.
		// If the garbage collector deletes a child while the cache still has the deleted parent, the
		// operator creates that child again.
		wantValues := slices.Repeat([]string{step.wantValue}, step.wantChildren)
		eventually(t.T, timeout, step.name+": the children are right, and the shards divided", func() bool {
			if t.sharded && !evenlyDivided(replicas) {
				return false
			}
			states[step.name] = t.children()
			return slices.Equal(valuesOf(states[step.name]), wantValues)
		})
	}

	for _, r := range replicas {
		t.must(r.stop())
	}
	return states
}

func evenlyDivided(replicas []*countingReplica) bool {
	for _, r := range replicas {
		if r.shards.Load() != totalShards/replicaCount {
			return false
		}
	}
	return true
}

type step struct {
	name           string
	change         func()
	replaceReplica bool // the other steps show that events also arrive if no shard moves
	wantChildren   int
	wantValue      string // of each child
}

func (t *operatorRun) steps() []step {
	forTenants := func(n int, do func(tenant string) error) func() {
		return func() {
			for i := range n {
				t.must(do(t.tenant(i)))
			}
		}
	}
	annotateParent := func(tenant string) error { return t.annotate(t.parent(tenant), "parent") }
	deleteParent := func(tenant string) error { return live.Delete(t.Context(), t.parent(tenant)) }
	deleteChild := func(tenant string) error {
		return live.DeleteAllOf(t.Context(), &corev1.ConfigMap{}, client.InNamespace(tenant))
	}

	parentValue := "parent"
	if t.webhook {
		parentValue += "1" // the number of children
	}
	fullValue := parentValue
	if t.sharedSecret {
		fullValue += "secret"
	}

	return []step{
		{name: "start", change: func() {}, replaceReplica: true, wantChildren: tenants, wantValue: ""},
		{
			name:           "annotate the parents",
			change:         forTenants(tenants, annotateParent),
			replaceReplica: true,
			wantChildren:   tenants,
			wantValue:      parentValue,
		},
		{
			name:         "annotate the Secret",
			change:       func() { t.must(t.annotate(t.secret(), "secret")) },
			wantChildren: tenants,
			wantValue:    fullValue,
		},
		{
			name:         "delete the children",
			change:       forTenants(tenants, deleteChild),
			wantChildren: tenants,
			wantValue:    fullValue,
		},
		{
			name:           "delete four parents",
			change:         forTenants(4, deleteParent),
			replaceReplica: true,
			wantChildren:   tenants - 4,
			wantValue:      fullValue,
		},
	}
}

func (t *operatorRun) annotate(obj client.Object, value string) error {
	return live.Patch(t.Context(), obj, mergePatch(`{"metadata":{"annotations":{"value":%q}}}`, value))
}

func (t *operatorRun) must(errs ...error) {
	t.Helper()
	must(t.T, errs...)
}

// tenant returns the name of a parent and of its namespace.
func (t *operatorRun) tenant(i int) string { return fmt.Sprintf("%02d-%s", i, t.id) }

// objectMeta includes the label by which the caches of this run select their objects.
func (t *operatorRun) objectMeta(namespace, name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: namespace, Name: name, Labels: map[string]string{shardLabel: t.id}}
}

func (t *operatorRun) secret() *corev1.Secret {
	return &corev1.Secret{ObjectMeta: t.objectMeta("default", t.id)}
}

func (t *operatorRun) parent(name string) client.Object {
	if t.clusterScoped {
		return &rbacv1.ClusterRole{ObjectMeta: t.objectMeta("", name)}
	}
	return &corev1.ServiceAccount{ObjectMeta: t.objectMeta(name, name)}
}

// childState is the part of a child that is the same in each run.
type childState struct{ tenantNumber, value string }

func (t *operatorRun) children() (all []childState) {
	var list corev1.ConfigMapList
	t.must(live.List(t.Context(), &list, client.MatchingLabels{shardLabel: t.id}))
	for _, child := range list.Items {
		number, _, _ := strings.Cut(child.Namespace, "-")
		all = append(all, childState{tenantNumber: number, value: child.Data["value"]})
	}
	return all
}

func valuesOf(children []childState) (values []string) {
	for _, child := range children {
		values = append(values, child.value)
	}
	return values
}

// countingReplica is a replica that counts its shards.
type countingReplica struct {
	replica
	shards atomic.Int32
}

// addReplica starts a replica of the operator. If that serves the webhook, it waits until the API
// server calls it.
func (t *operatorRun) addReplica(servesWebhook bool) *countingReplica {
	w, o := &countingReplica{}, options(t.id)
	o.Cache.DefaultLabelSelector = labels.SelectorFromSet(labels.Set{shardLabel: t.id})
	if servesWebhook {
		o.WebhookServer = t.installWebhook()
	}

	// A sharded manager calls setup for each shard, and runs the runnable while it owns that.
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
			Count: totalShards,
			Setup: setup,
			ByUID: []client.Object{&rbacv1.ClusterRole{}},
			Whole: []client.Object{&corev1.Secret{}},
		})
	} else if w.Manager, err = manager.New(config, o); err == nil {
		err = setup(w.Manager)
	}
	t.must(err)

	if servesWebhook {
		w.GetWebhookServer().Register("/count",
			admission.WithDefaulter(w.GetScheme(), childCounter{w.GetClient()}))
	}
	w.replica = *runInBackground(t.T, w.Manager)
	if servesWebhook {
		eventually(t.T, timeout, "the server calls the webhook", func() bool {
			parent := t.parent(t.tenant(0))
			err := live.Update(t.Context(), parent, client.DryRunAll)
			return err == nil && parent.GetAnnotations()["children"] != ""
		})
	}
	return w
}

// installWebhook configures a webhook for updates of this run's parents, and returns its server.
func (t *operatorRun) installWebhook() webhook.Server {
	host, port := "127.0.0.1", freePort(t.T)
	configuration := &admissionv1.MutatingWebhookConfiguration{
		ObjectMeta: t.objectMeta("", t.id),
		Webhooks: []admissionv1.MutatingWebhook{{
			Name:                    "count.example.com",
			AdmissionReviewVersions: []string{"v1"},
			SideEffects:             new(admissionv1.SideEffectClassNone),
			ClientConfig: admissionv1.WebhookClientConfig{
				URL: new(fmt.Sprintf("https://127.0.0.1:%d/count", port)),
			},
			ObjectSelector: &metav1.LabelSelector{MatchLabels: map[string]string{shardLabel: t.id}},
			Rules: []admissionv1.RuleWithOperations{{
				Operations: []admissionv1.OperationType{admissionv1.Update},
				Rule: admissionv1.Rule{
					APIGroups:   []string{""},
					APIVersions: []string{"v1"},
					Resources:   []string{"serviceaccounts"},
				},
			}},
		}},
	}

	o := &envtest.WebhookInstallOptions{
		LocalServingHost: host,
		LocalServingPort: port,
		MutatingWebhooks: []*admissionv1.MutatingWebhookConfiguration{configuration},
	}
	t.must(o.Install(config))
	t.Cleanup(func() { t.must(o.Cleanup()) })
	return webhook.NewServer(webhook.Options{Host: host, Port: port, CertDir: o.LocalServingCertDir})
}

// childCounter is a defaulter that writes the number of a parent's children into an annotation. It
// must find them even if another replica owns their shard.
type childCounter struct{ client.Reader }

func (c childCounter) Default(ctx context.Context, parent *corev1.ServiceAccount) error {
	var list corev1.ConfigMapList
	err := c.List(ctx, &list, client.MatchingFields{parentIndex: parent.Name})
	metav1.SetMetaDataAnnotation(&parent.ObjectMeta, "children", strconv.Itoa(len(list.Items)))
	return err
}

// setup adds the index and the controller to a manager, or to one shard of it.
func (t *operatorRun) setup(m manager.Manager) error {
	parentOf := func(child client.Object) []string { return []string{metav1.GetControllerOf(child).Name} }
	err := m.GetFieldIndexer().IndexField(t.Context(), &corev1.ConfigMap{}, parentIndex, parentOf)
	if err != nil {
		return err
	}

	b := ctrl.NewControllerManagedBy(m).For(t.parent("")).Owns(&corev1.ConfigMap{})
	if t.sharedSecret {
		allParents := func(ctx context.Context, _ client.Object) (all []ctrl.Request) {
			var list corev1.ServiceAccountList
			_ = m.GetClient().List(ctx, &list) // it fails if the shard stops
			for _, parent := range list.Items {
				all = append(all, ctrl.Request{NamespacedName: client.ObjectKeyFromObject(&parent)})
			}
			return all
		}
		b.Watches(&corev1.Secret{}, handler.EnqueueRequestsFromMapFunc(allParents))
	}

	return b.Complete(reconcile.Func(func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
		// The server may still apply a cancelled write, after the next owner has looked.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 20*time.Second)
		defer cancel()
		return ctrl.Result{}, t.reconcile(ctx, m.GetClient(), req)
	}))
}

func (t *operatorRun) reconcile(ctx context.Context, c client.Client, req ctrl.Request) error {
	parent, secret, children := t.parent(""), t.secret(), &corev1.ConfigMapList{}
	err := c.Get(ctx, req.NamespacedName, parent)
	if apierrors.IsNotFound(err) {
		return c.DeleteAllOf(ctx, &corev1.ConfigMap{}, client.InNamespace(req.Name))
	}
	if err == nil && t.sharedSecret {
		err = c.Get(ctx, client.ObjectKeyFromObject(secret), secret)
	}
	listErr := c.List(ctx, children, client.InNamespace(req.Namespace),
		client.MatchingFields{parentIndex: req.Name})
	if err = cmp.Or(err, listErr); err != nil {
		return err
	}

	annotations := parent.GetAnnotations()
	value := annotations["value"] + annotations["children"] + secret.Annotations["value"]
	data := map[string]string{"value": value}
	if len(children.Items) > 0 {
		children.Items[0].Data = data
		return c.Update(ctx, &children.Items[0])
	}

	// With a generated name, a stale cache or a second owner of the shard would create a duplicate.
	child := &corev1.ConfigMap{ObjectMeta: t.objectMeta(req.Name, ""), Data: data}
	child.GenerateName = "child-"
	t.created.Add(1)
	return errors.Join(ctrl.SetControllerReference(parent, child, c.Scheme()), c.Create(ctx, child))
}
