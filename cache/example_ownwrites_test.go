// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/cluster"
)

// A cached read shows what the same client has written before.
func Example() {
	ctx, stop := context.WithCancel(context.Background())
	mgr, err := cluster.New(servertest.New().Config()) // a manager has the same methods
	if err != nil {
		panic(err)
	}
	stopped := make(chan error)
	go func() { stopped <- mgr.Start(ctx) }()
	defer func() {
		stop()
		if err := <-stopped; err != nil {
			panic(err)
		}
	}()
	mgr.GetCache().WaitForCacheSync(ctx)

	c := mgr.GetClient()
	settings := &corev1.ConfigMap{Namespace: "default", Name: "settings"}
	if err := c.Create(ctx, settings); err != nil { // goes to the API server
		panic(err)
	}
	var read corev1.ConfigMap
	err = c.Get(ctx, client.ObjectKeyFromObject(settings), &read) // comes from the cache
	fmt.Println(read.Name, err)
	// Output: settings <nil>
}
