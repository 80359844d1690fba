// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package source_test

import (
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/controller/source"
)

// The cluster has no CustomResourceDefinition of Monitor.
func ExampleOptionalKind() {
	c, err := cache.New(servertest.New().Config(), cache.Options{})
	if err != nil {
		panic(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	monitor := &metav1.PartialObjectMetadata{APIVersion: "monitoring.example.com/v1", Kind: "Monitor"}
	src := source.OptionalKind(c, monitor, &handler.TypedEnqueueRequestForObject[*metav1.PartialObjectMetadata]{})
	fmt.Println(src.Start(ctx, priorityqueue.New[reconcile.Request]("")), src.WaitForSync(ctx))
	// Output: <nil> <nil>
}
