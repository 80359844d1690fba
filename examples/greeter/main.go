// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

// Command greeter writes a greeting into every ConfigMap that contains a name, and leaves the greetings of others alone.
// docs/envtest.md shows its test.
package main

import (
	"context"
	"log"
	"maps"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log/zap"
)

// written is the annotation with the greeting that we wrote.
const written = "greeter.example.com/written"

type greeter struct{ client.Client }

func (g *greeter) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var cm corev1.ConfigMap
	if err := g.Get(ctx, req.NamespacedName, &cm); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err) // deleted: nothing left to do
	}
	if greeting, ok := cm.Data["greeting"]; ok && (greeting == "" || greeting != cm.Annotations[written]) {
		return ctrl.Result{}, nil // somebody else's
	}
	before := cm.DeepCopy()
	delete(cm.Data, "greeting") // the name may be gone
	delete(cm.Annotations, written)
	if name := cm.Data["name"]; name != "" {
		cm.Data["greeting"] = "Hello, " + name + "!"
		metav1.SetMetaDataAnnotation(&cm.ObjectMeta, written, cm.Data["greeting"])
	}
	if maps.Equal(cm.Data, before.Data) && maps.Equal(cm.Annotations, before.Annotations) {
		return ctrl.Result{}, nil
	}
	return ctrl.Result{}, g.Patch(ctx, &cm, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
}

func setup(mgr ctrl.Manager) error {
	return ctrl.NewControllerManagedBy(mgr).For(&corev1.ConfigMap{}).Complete(&greeter{mgr.GetClient()})
}

func run() error {
	ctrl.SetLogger(zap.New())
	mgr, err := ctrl.NewManager(ctrl.GetConfigOrDie(), ctrl.Options{})
	if err != nil {
		return err
	}
	if err := setup(mgr); err != nil {
		return err
	}
	return mgr.Start(ctrl.SetupSignalHandler())
}

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}
