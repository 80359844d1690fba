// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package database_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"reflect"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/examples/database/reconciler"
	"github.com/wherry-dev/wherry/internal/reads"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

const noCrash = math.MaxInt

var errCrash = errors.New("the process has ended")

// operator is the example's reconciler with a client that can crash and lag.
type operator struct {
	world      *world
	reconciler reconciler.Reconciler
	next       http.RoundTripper

	writesLeft int
	lagging    bool
	seen       map[string]client.Object // the last result of each Get
}

func newOperator(w *world) *operator {
	o := &operator{world: w, seen: map[string]client.Object{}}
	config := rest.CopyConfig(cfg)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper {
		o.next = next
		return o
	})
	c, err := client.NewWithWatch(config, client.Options{Scheme: scheme})
	harness.Must(w, err)
	o.reconciler.Client = interceptor.NewClient(c, interceptor.Funcs{Get: o.get})
	return o
}

// reconcile runs one reconcile, which ends when it has sent a number of writes. If it lags, half of its reads are outdated.
func (o *operator) reconcile(writes int, lagging bool) error {
	o.writesLeft = writes
	o.lagging = lagging
	ctx := ctrl.LoggerInto(o.world.Context(), ctrl.Log.V(1))
	_, err := o.reconciler.Reconcile(ctx, ctrl.Request{NamespacedName: client.ObjectKeyFromObject(shop(o.world.ns))})
	return err
}

// RoundTrip implements http.RoundTripper.
func (o *operator) RoundTrip(r *http.Request) (*http.Response, error) {
	if o.writesLeft == 0 {
		return nil, errCrash
	}
	if r.Method != http.MethodGet {
		o.writesLeft--
		if strings.Contains(r.URL.Path, "foreign") {
			o.world.Errorf("the operator has sent %s %s", r.Method, r.URL.Path)
		}
	}
	return o.next.RoundTrip(r)
}

// get answers as a cache that may be behind.
func (o *operator) get(ctx context.Context, c client.WithWatch, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
	id := fmt.Sprintf("%T %s", obj, key)
	earlier := o.seen[id]
	if earlier != nil && o.lagging && !reads.GrantLive(ctx) && o.world.random.IntN(2) == 0 {
		reflect.ValueOf(obj).Elem().Set(reflect.ValueOf(earlier.DeepCopyObject()).Elem())
		return nil
	}
	delete(o.seen, id)
	err := c.Get(ctx, key, obj, opts...)
	if err == nil {
		o.seen[id] = obj.DeepCopyObject().(client.Object)
	}
	return err
}

func foreignBinding(like metav1.ObjectMeta) *rbacv1.ClusterRoleBinding {
	like.Namespace = ""
	return &rbacv1.ClusterRoleBinding{ObjectMeta: like, RoleRef: rbacv1.RoleRef{Kind: "ClusterRole", Name: "view"}}
}
