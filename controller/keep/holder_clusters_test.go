// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/controller/internal/applied"
	"github.com/wherry-dev/wherry/controller/keep"
)

// opaqueClient hides which server a client has: reflection cannot use an unexported field.
func opaqueClient(c client.Client) client.Client {
	type hidden client.Client
	return struct{ hidden }{c}
}

func TestHolderAndRetainedChildInTwoClusters(t *testing.T) {
	namespace := func() client.Object { return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "default"}} }
	clusterWith := func(objects ...client.Object) client.WithWatch {
		return fake.NewClientBuilder().WithScheme(newScheme()).WithServerBehaviour(fake.Identity).WithObjects(objects...).Build()
	}
	failsForNamespaces := interceptor.Funcs{
		Patch: func(ctx context.Context, c client.WithWatch, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
			if obj.GetNamespace() == "" {
				return errors.New("unavailable") // keep reads past a foreign client's cache with a patch
			}
			return c.Patch(ctx, obj, patch, opts...)
		},
	}
	down := interceptor.NewClient(clusterWith(), failsForNamespaces)
	outer := keep.Children{FieldOwner: "outer", Kinds: []client.ObjectList{&corev1.NamespaceList{}}}
	inner := keep.Children{FieldOwner: "inner", Kinds: pages.Kinds}
	owner := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "owner", UID: "owner"}}
	for name, test := range map[string]struct {
		remote     client.Client
		holderLast bool
		rejection  string
	}{
		"another UID":                {remote: clusterWith(namespace())},
		"only the local one exists":  {remote: clusterWith()},
		"only the remote one exists": {remote: clusterWith(namespace()), holderLast: true},
		"none exists":                {remote: clusterWith(), holderLast: true},
		"none exists, unknown client": {
			remote: opaqueClient(clusterWith()), holderLast: true, rejection: `add ConfigMap to the Kinds of the set "outer"`,
		},
		"no answer":                 {remote: down},
		"no answer, unknown client": {remote: opaqueClient(down), rejection: "default: unavailable"},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, local := applied.Ensure(t.Context()), clusterWith()
			calls := []func() error{
				func() error { return outer.Apply(ctx, local, owner, namespace()) },
				func() error { return inner.Apply(ctx, test.remote, owner, keep.With(page("data"), keep.Retain)) },
			}
			if test.holderLast {
				slices.Reverse(calls)
			}
			must(t, calls[0]())
			err := calls[1]()
			if test.rejection != "" {
				wantError(t, err, test.rejection)
			} else if err != nil {
				t.Error(err)
			}
		})
	}
}
