// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"crypto/rand"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
)

// A password is generated once, and stays when it is no longer a desired child.
func ExampleWith() {
	ctx := context.Background()
	c, site := newSite()
	children := keep.Children{FieldOwner: "site-operator", Kinds: []client.ObjectList{&corev1.SecretList{}}}
	passwords := map[string]bool{}
	for range 3 {
		secret := &corev1.Secret{ObjectMeta: named("login"), StringData: map[string]string{"password": rand.Text()}}
		check(children.Apply(ctx, c, site, keep.With(secret, keep.Once, keep.Retain)))
		passwords[string(secret.Data["password"])] = true
		check(children.Apply(ctx, c, site))
	}
	fmt.Println(len(passwords), "password")
	// Output: 1 password
}

// The number of replicas stays as it is when it is handed to an autoscaler.
func ExampleInitial() {
	ctx := context.Background()
	c, site := newSite()
	children := keep.Children{FieldOwner: "site-operator", Kinds: []client.ObjectList{&appsv1.DeploymentList{}}}
	check(children.Apply(ctx, c, site, &appsv1.Deployment{ObjectMeta: named("web"), Spec: appsv1.DeploymentSpec{Replicas: new(int32(5))}}))

	web := &appsv1.Deployment{ObjectMeta: named("web"), Spec: appsv1.DeploymentSpec{Replicas: new(int32(1))}}
	check(children.Apply(ctx, c, site, keep.With(web, keep.Initial("spec.replicas"))))
	fmt.Println(*web.Spec.Replicas)
	// Output: 5
}

func ExampleReady() {
	c, site := newSite()
	children := keep.Children{FieldOwner: "site-operator", Kinds: []client.ObjectList{&appsv1.DeploymentList{}}}
	web := &appsv1.Deployment{ObjectMeta: named("web")}
	check(children.Apply(context.Background(), c, site, web))
	fmt.Println(keep.Ready(web))

	web.Status = appsv1.DeploymentStatus{Replicas: 1, UpdatedReplicas: 1, AvailableReplicas: 1}
	fmt.Println(keep.Ready(web))
	// Output:
	// Deployment web is not ready: 0 of 1 pods are up to date; to see why, run: kubectl describe pods -n default
	// <nil>
}

// The Service is not created until the Deployment is ready.
func ExampleChildren_ApplyStages() {
	ctx := context.Background()
	c, site := newSite()
	children := keep.Children{FieldOwner: "site-operator", Kinds: []client.ObjectList{&appsv1.DeploymentList{}, &corev1.ServiceList{}}}
	first := []client.Object{&appsv1.Deployment{ObjectMeta: named("web")}}
	second := []client.Object{&corev1.Service{ObjectMeta: named("web")}}
	fmt.Println(children.ApplyStages(ctx, c, site, first, second))

	var services corev1.ServiceList
	check(c.List(ctx, &services))
	fmt.Println(len(services.Items), "Services")
	// Output:
	// Deployment web is not ready: 0 of 1 pods are up to date; to see why, run: kubectl describe pods -n default
	// 0 Services
}

// A child in another namespace needs a finalizer that deletes it.
func ExampleChildren_Delete() {
	ctx := context.Background()
	c, site := newSite()
	children := keep.Children{FieldOwner: "site-operator", Kinds: []client.ObjectList{&corev1.ConfigMapList{}}, Anywhere: true}
	sync := func() {
		check(c.Get(ctx, client.ObjectKeyFromObject(site), site))
		done, err := keep.Finalizer(ctx, c, site, "example.com/children", func() error { return children.Delete(ctx, c, site) })
		check(err)
		if !done {
			check(children.Apply(ctx, c, site, &corev1.ConfigMap{Namespace: "proxy", Name: "blog"}))
		}
		var routes corev1.ConfigMapList
		check(c.List(ctx, &routes, client.InNamespace("proxy")))
		fmt.Println("routes:", len(routes.Items))
	}
	sync()
	check(c.Delete(ctx, site))
	sync()
	// Output:
	// routes: 1
	// routes: 0
}
