// This file has one of each place that compiles with controller-runtime v0.21, but not with v0.22.
package old

import (
	"context"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/leaderelection/fake"
)

func restClient(kind schema.GroupVersionKind, codecs serializer.CodecFactory) {
	apiutil.RESTClientForGVK(kind, true, nil, codecs, nil) // want pass true twice
}

func priority(n int) int {
	opts := priorityqueue.AddOpts{Priority: handler.LowPriority} // want use a pointer
	opts.Priority = n                                            // want use a pointer
	if opts.Priority == n {                                      // want ptr.Deref
		return 0
	}
	return opts.Priority // want ptr.Deref
}

type objectWriter interface {
	Create(context.Context, client.Object, ...client.CreateOption) error
	Update(context.Context, client.Object, ...client.UpdateOption) error
	Patch(context.Context, client.Object, client.Patch, ...client.PatchOption) error
	Delete(context.Context, client.Object, ...client.DeleteOption) error
	DeleteAllOf(context.Context, client.Object, ...client.DeleteAllOfOption) error
}

var _ client.Writer = objectWriter(nil) // want client.ApplyOption
var _ *fake.ResourceLock                // want ControllableResourceLockInterface
