// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"context"
	"fmt"
	"log"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/cluster"
)

// Start a cluster, wait for its cache, read from it, and stop it.
func ExampleNew() {
	server := servertest.New() // stands in for an API server
	server.Put(&corev1.ConfigMap{
		Namespace: "default",
		Name:      "settings",
		Data:      map[string]string{"greeting": "hello"},
	})

	c, err := cluster.New(server.Config())
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	stopped := make(chan error)
	go func() { stopped <- c.Start(ctx) }()
	synced := c.GetCache().WaitForCacheSync(ctx) // reads fail before the start
	if !synced {
		log.Fatal("stopped before the cache was ready")
	}

	var settings corev1.ConfigMap
	err = c.GetClient().Get(ctx, client.ObjectKey{Namespace: "default", Name: "settings"}, &settings)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(settings.Data["greeting"])

	stop()
	err = <-stopped
	if err != nil {
		log.Fatal(err)
	}
	// Output: hello
}
