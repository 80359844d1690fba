// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

func ExampleChildren_Apply() {
	ctx := context.Background()
	c, site := newSite()
	children := keep.Children{FieldOwner: "site-operator", Kinds: []client.ObjectList{&corev1.ConfigMapList{}}}

	check(children.Apply(ctx, c, site, &corev1.ConfigMap{ObjectMeta: named("home")}, &corev1.ConfigMap{ObjectMeta: named("news")}))
	check(children.Apply(ctx, c, site, &corev1.ConfigMap{ObjectMeta: named("home")}))

	var left corev1.ConfigMapList
	check(c.List(ctx, &left))
	for _, page := range left.Items {
		fmt.Println(page.Name, "belongs to", metav1.GetControllerOf(&page).Name)
	}
	// Output: home belongs to blog
}

func printConditions(site *Site) {
	for _, c := range site.Status.Conditions {
		fmt.Printf("%s=%s %s %q\n", c.Type, c.Status, c.Reason, c.Message)
	}
}

func ExampleStatus() {
	c, site := newSite()
	_, err := keep.Status(context.Background(), c, site, func(_ context.Context, site *Site) (reconcile.Result, error) {
		site.Status.Available = 3
		return reconcile.Result{}, nil
	})
	fmt.Println(site.Status.Available, err)
	printConditions(site)
	// Output:
	// 3 <nil>
	// Ready=True Reconciled ""
}

func ExampleWaiting() {
	c, site := newSite()
	_, err := keep.Status(context.Background(), c, site, func(context.Context, *Site) (reconcile.Result, error) {
		return reconcile.Result{}, keep.Waiting("RollingOut", "%d of %d pods are available", 1, 3)
	})
	fmt.Println(err)
	printConditions(site)
	// Output:
	// <nil>
	// Ready=False RollingOut "1 of 3 pods are available"
	// Reconciling=True RollingOut "1 of 3 pods are available"
}

func ExampleStalled() {
	c, site := newSite()
	_, err := keep.Status(context.Background(), c, site, func(context.Context, *Site) (reconcile.Result, error) {
		return reconcile.Result{}, keep.Stalled("UnknownTheme", "there is no theme %s", "plaid")
	})
	fmt.Println(err)
	printConditions(site)
	// Output:
	// there is no theme plaid
	// Ready=False UnknownTheme "there is no theme plaid"
	// Stalled=True UnknownTheme "there is no theme plaid"
}

func ExampleFinalizer() {
	ctx := context.Background()
	c, site := newSite()
	cleanUp := func() error {
		fmt.Println("removing the DNS record")
		return nil
	}
	done, err := keep.Finalizer(ctx, c, site, "example.com/dns", cleanUp)
	fmt.Println(done, err, site.Finalizers)

	check(c.Delete(ctx, site))
	check(c.Get(ctx, client.ObjectKeyFromObject(site), site))
	done, err = keep.Finalizer(ctx, c, site, "example.com/dns", cleanUp)
	fmt.Println(done, err, site.Finalizers)
	// Output:
	// false <nil> [example.com/dns]
	// removing the DNS record
	// true <nil> []
}

func restartWith(secret *corev1.Secret, pods *corev1.PodTemplateSpec) error {
	content, err := json.Marshal(secret.Data) // sorts the keys
	if err != nil {
		return err
	}
	hash := sha256.Sum256(append(content, secret.UID...))
	metav1.SetMetaDataAnnotation(&pods.ObjectMeta, "example.com/secret-hash", fmt.Sprintf("%x", hash))
	return nil
}

// A hash in the pod template restarts the pods when a Secret changes.
func Example_restartPods() {
	c, site := newSite()
	children := keep.Children{FieldOwner: "site-operator", Kinds: []client.ObjectList{&appsv1.DeploymentList{}}}
	var last string
	for _, password := range []string{"old", "old", "new"} {
		secret := &corev1.Secret{Data: map[string][]byte{"password": []byte(password)}}
		server := &appsv1.Deployment{ObjectMeta: named("server")}
		check(restartWith(secret, &server.Spec.Template))
		check(children.Apply(context.Background(), c, site, server))

		hash := server.Spec.Template.Annotations["example.com/secret-hash"]
		fmt.Println("new pods:", hash != last)
		last = hash
	}
	// Output:
	// new pods: true
	// new pods: false
	// new pods: true
}

func ExampleStateOf() {
	fmt.Println(keep.StateOf(keep.Waiting("SecretMissing", "Secret %s does not exist", "login")))
	// Output: Reconciling SecretMissing Secret login does not exist
}
