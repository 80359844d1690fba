// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking_test

import (
	"context"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
)

// The items of a custom resource are not in its watch, so they would always seem to be ahead of it.
func TestLiveReadOfAnObjectWithItems(t *testing.T) {
	inWorld(t, manager.Options{}, func(w *world) {
		obj := &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": "v1", "kind": "Secret", "metadata": map[string]any{"namespace": "ns", "name": "s"},
			"items": []any{map[string]any{"metadata": map[string]any{"name": "item", "resourceVersion": "1"}}},
		}}
		w.server.Put(obj)
		w.track(func(ctx context.Context, _ reconcile.Request) error {
			read := obj.DeepCopy()
			err := w.client.Get(ctx, key("s"), read)
			expect.ErrorIs(w, "Get", err, nil)
			return err
		})
		w.want("at the start", "a")

		time.Sleep(2 * time.Minute)

		w.want("without a change", "")
	})
}
