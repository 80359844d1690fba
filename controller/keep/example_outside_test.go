// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
)

func ExampleSaveStatus() {
	ctx := context.Background()
	c, site := newSite()
	outdated := site.DeepCopyObject().(*Site)

	site.Status.Available = 1
	fmt.Println(keep.SaveStatus(ctx, c, site))
	outdated.Status.Available = 1
	fmt.Println(keep.SaveStatus(ctx, c, outdated) != nil)
	// Output:
	// <nil>
	// true
}

func ExampleFinalizerUsing() {
	ctx := context.Background()
	c, site := newSite()
	check(c.Create(ctx, &corev1.Secret{ObjectMeta: named("dns"), Data: map[string][]byte{"token": []byte("abc")}}))
	reconcile := func() {
		check(c.Get(ctx, client.ObjectKeyFromObject(site), site))
		credentials := &corev1.Secret{ObjectMeta: named("dns")}
		done, err := keep.FinalizerUsing(ctx, c, site, "example.com/dns", credentials, func() error {
			fmt.Printf("delete the record with %s\n", credentials.Data["token"])
			return nil
		})
		check(err)
		if !done {
			fmt.Printf("create the record with %s\n", credentials.Data["token"])
		}
	}
	reconcile()
	check(c.Delete(ctx, &corev1.Secret{ObjectMeta: named("dns")}))
	check(c.Delete(ctx, site))
	reconcile()
	fmt.Println(c.Get(ctx, client.ObjectKey{Namespace: "default", Name: "dns"}, &corev1.Secret{}))
	// Output:
	// create the record with abc
	// delete the record with abc
	// secrets "dns" not found
}
