// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package debugpage_test

import (
	"context"
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// Two controllers that patch a field without comparing also send patches that change nothing. Such
// a patch can return the other's version, which must not make it the author of both values.
func TestControllersThatPatchWithoutComparingAreBothNamed(t *testing.T) {
	server := harness.Start(t, &envtest.Environment{})
	server.QPS = -1
	patches := map[string]func(before *corev1.ConfigMap, owner string) client.Patch{
		"difference": func(before *corev1.ConfigMap, _ string) client.Patch { return client.MergeFrom(before) },
		"raw": func(_ *corev1.ConfigMap, owner string) client.Patch {
			return client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"data":{"owner":%q}}`, owner))
		},
	}
	for namespace, patch := range patches {
		t.Run(namespace, func(t *testing.T) {
			r := newReplica(t, server, manager.Options{Cache: cache.Options{DefaultNamespaces: map[string]cache.Config{namespace: {}}}})
			c := r.GetClient()
			must(t, c.Create(t.Context(), &corev1.Namespace{Name: namespace}))
			must(t, c.Create(t.Context(), &corev1.ConfigMap{Namespace: namespace, Name: "web", Data: map[string]string{"owner": ""}}))
			for _, name := range []string{"a", "b"} {
				takeOver := reconcile.Func(func(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
					var before corev1.ConfigMap
					if err := c.Get(ctx, req.NamespacedName, &before); err != nil {
						return reconcile.Result{}, err
					}
					after := before.DeepCopy()
					after.Data["owner"] = name
					return reconcile.Result{}, c.Patch(ctx, after, patch(&before, name))
				})
				must(t, r.configMaps(name).Complete(takeOver))
			}
			r.start()

			for name, other := range map[string]string{"a": "b", "b": "a"} {
				page := r.await(name, "in a loop")

				expect.Contains(t, "page of "+name, page, "the controller and controller "+other+" change data.owner")
				expect.Contains(t, "page of "+name, page, "let only one of them write the field")
			}
		})
	}
}
