// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package builder_test

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

// labeller copies the label team from each namespace to its ConfigMaps.
type labeller struct{ client.Client }

func (r *labeller) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var cm corev1.ConfigMap
	if err := r.Get(ctx, req.NamespacedName, &cm); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err) // a deleted object needs no label
	}
	var ns corev1.Namespace
	if err := r.Get(ctx, client.ObjectKey{Name: cm.Namespace}, &ns); err != nil {
		return ctrl.Result{}, err
	}
	if cm.Labels["team"] == ns.Labels["team"] {
		return ctrl.Result{}, nil // nothing is missing
	}
	before := cm.DeepCopy()
	metav1.SetMetaDataLabel(&cm.ObjectMeta, "team", ns.Labels["team"])
	return ctrl.Result{}, r.Patch(ctx, &cm, client.MergeFrom(before))
}

func (r *labeller) SetupWithManager(mgr ctrl.Manager) error {
	return ctrl.NewControllerManagedBy(mgr).For(&corev1.ConfigMap{}).TrackReads().Complete(r)
}

// A controller that reads a second object, with TrackReads.
func Example_labeller() {
	server, options := servertest.New(), ctrl.Options{}
	cm := &corev1.ConfigMap{Namespace: "blue", Name: "settings"}
	server.Put(&corev1.Namespace{Name: "blue", Labels: map[string]string{"team": "shop"}})
	server.Put(cm.DeepCopy())
	options.Metrics.BindAddress = "0"
	mgr, err := ctrl.NewManager(server.Config(), options)
	if err != nil {
		panic(err)
	}
	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()
	go func() {
		for ctx.Err() == nil && server.Load(cm) && len(cm.Labels) == 0 {
			time.Sleep(time.Millisecond)
		}
		fmt.Println(cm.Labels)
		stop()
	}()
	r := &labeller{mgr.GetClient()}
	fmt.Println(r.SetupWithManager(mgr), mgr.Start(ctx))
	// Output:
	// map[team:shop]
	// <nil> <nil>
}

// The example of docs/tenants.md. Only the second namespace has the label.
func Example_tenants() {
	server, options := servertest.New(), ctrl.Options{}
	for name, managed := range map[string]string{"blue": "no", "green": "yes"} {
		server.Put(&corev1.Namespace{Name: name, Labels: map[string]string{"managed": managed}})
		server.Put(&corev1.ConfigMap{Namespace: name, Name: "settings"})
	}
	options.Metrics.BindAddress = "0"
	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()
	fmt.Println(runForTenants(ctx, server.Config(), options, reconcile.Func(func(_ context.Context, req ctrl.Request) (ctrl.Result, error) {
		fmt.Println(req)
		stop()
		return ctrl.Result{}, nil
	})))
	// Output:
	// green/settings
	// <nil>
}
