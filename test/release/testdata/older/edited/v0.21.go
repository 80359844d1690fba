// This is ../v0.21.go after the edits that wherry migrate lists.
package old

import (
	"context"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/leaderelection/fake"
)

func restClient(kind schema.GroupVersionKind, codecs serializer.CodecFactory) {
	apiutil.RESTClientForGVK(kind, true, true, nil, codecs, nil)
}

func priority(n int) int {
	opts := priorityqueue.AddOpts{Priority: new(handler.LowPriority)}
	opts.Priority = new(n)
	if ptr.Deref(opts.Priority, 0) == n {
		return 0
	}
	return ptr.Deref(opts.Priority, 0)
}

type objectWriter interface {
	Apply(context.Context, runtime.ApplyConfiguration, ...client.ApplyOption) error
	Create(context.Context, client.Object, ...client.CreateOption) error
	Update(context.Context, client.Object, ...client.UpdateOption) error
	Patch(context.Context, client.Object, client.Patch, ...client.PatchOption) error
	Delete(context.Context, client.Object, ...client.DeleteOption) error
	DeleteAllOf(context.Context, client.Object, ...client.DeleteAllOfOption) error
}

var _ client.Writer = objectWriter(nil)
var _ fake.ControllableResourceLockInterface
