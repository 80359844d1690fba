// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package reads

import (
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/internal/expect"
)

// singleKindWatcher is the Watcher of a controller that watches one kind.
type singleKindWatcher struct{ kind schema.GroupKind }

func (w singleKindWatcher) Watches(kind schema.GroupKind) bool { return kind == w.kind }

// IsWatched asks the Watcher in the context. Without one, no kind counts as watched.
func TestIsWatched(t *testing.T) {
	pod, secret := schema.GroupKind{Kind: "Pod"}, schema.GroupKind{Kind: "Secret"}
	withNilWatcher := WithWatcher(t.Context(), nil)
	withPodWatcher := WithWatcher(t.Context(), singleKindWatcher{kind: pod})

	expect.Equal(t, "Pod without a watcher", IsWatched(t.Context(), pod), false)
	expect.Equal(t, "Pod with a nil watcher", IsWatched(withNilWatcher, pod), false)
	expect.Equal(t, "Pod with a Pod watcher", IsWatched(withPodWatcher, pod), true)
	expect.Equal(t, "Secret with a Pod watcher", IsWatched(withPodWatcher, secret), false)
}
