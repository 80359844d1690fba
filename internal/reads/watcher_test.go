// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reads

import (
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

type oneKind schema.GroupKind

func (k oneKind) Watches(kind schema.GroupKind) bool { return kind == schema.GroupKind(k) }

func TestIsWatched(t *testing.T) {
	pod, secret := schema.GroupKind{Kind: "Pod"}, schema.GroupKind{Kind: "Secret"}
	if IsWatched(t.Context(), pod) || IsWatched(WithWatcher(t.Context(), nil), pod) {
		t.Error("a kind is watched without a watcher")
	}
	ctx := WithWatcher(t.Context(), oneKind(pod))
	if !IsWatched(ctx, pod) || IsWatched(ctx, secret) {
		t.Errorf("Pod is watched: %t, Secret: %t; want only Pod", IsWatched(ctx, pod), IsWatched(ctx, secret))
	}
}
