// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package servertest_test

import (
	"context"
	"fmt"
	"log"
	"net/http"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
)

var ctx = context.Background()

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func configMap(name string) *corev1.ConfigMap {
	return &corev1.ConfigMap{Namespace: "default", Name: name}
}

func ExampleNew() {
	server := servertest.New()
	c, err := client.New(server.Config(), client.Options{})
	must(err)
	must(c.Create(ctx, configMap("settings")))
	fmt.Println(server.Object("configmaps", "default", "settings").GetName())
	for _, r := range server.Requests() {
		fmt.Println(r)
	}
	// Unordered output:
	// settings
	// GET /api
	// GET /apis
	// POST configmaps default
}

func ExampleFailure() {
	server := servertest.New()
	c, err := client.New(server.Config(), client.Options{Mapper: server.Mapper()})
	must(err)
	// The server creates the object, but the response is lost.
	server.Intercept(func(_ *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
		_, _ = serve()
		return nil, servertest.Failure(http.StatusGatewayTimeout, metav1.StatusReasonTimeout, "the response was lost")
	})
	fmt.Println(c.Create(ctx, configMap("settings")))
	fmt.Println(server.Object("configmaps", "default", "settings") != nil)
	// Output:
	// the response was lost
	// true
}

func ExampleReply() {
	server := servertest.New()
	c, err := client.New(server.Config(), client.Options{Mapper: server.Mapper()})
	must(err)
	server.Intercept(func(r *servertest.Request, _ func() (*http.Response, error)) (*http.Response, error) {
		return servertest.Reply(http.StatusOK, configMap("always-"+r.Name)), nil
	})
	m := configMap("")
	must(c.Get(ctx, client.ObjectKey{Namespace: "default", Name: "here"}, m))
	fmt.Println(m.Name)
	// Output: always-here
}

func ExampleResources() {
	server := servertest.New()
	server.Uninstall("widgets") // one of the default resources
	c, err := client.New(server.Config(), client.Options{})
	must(err)
	widget := &metav1.PartialObjectMetadata{APIVersion: "example.com/v1", Kind: "Widget"}
	err = c.Get(ctx, client.ObjectKey{Namespace: "default", Name: "w"}, widget)
	fmt.Println(len(servertest.Resources()), err != nil, apierrors.IsNotFound(err))
	// Output: 10 true false
}
