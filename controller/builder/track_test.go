// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package builder

import (
	"strings"
	"testing"

	"github.com/go-logr/logr/funcr"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/predicate"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/extension"
)

// TrackReads learns what an object depends on by reconciling it. If a predicate of For skips an
// object of the initial list, changes to its dependencies go unnoticed, so the builder logs that.
func TestOnlySkipsAtTheStartOfTrackReadsAreLogged(t *testing.T) {
	acceptAll := predicate.Funcs{}
	rejectAll := predicate.NewPredicateFuncs(func(client.Object) bool { return false })
	skipped := &appsv1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "web", ResourceVersion: "1"}}
	cases := map[string]struct{ trackReads, inInitialList, wantLogged bool }{
		"at the start":       {trackReads: true, inInitialList: true, wantLogged: true},
		"later":              {trackReads: true, inInitialList: false, wantLogged: false},
		"without TrackReads": {trackReads: false, inInitialList: true, wantLogged: false},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			var lastLogLine string
			mgr := newFakeManager(t)
			mgr.log = funcr.New(func(_, line string) { lastLogLine = line }, funcr.Options{})
			b := ControllerManagedBy(mgr).
				For(&appsv1.ReplicaSet{}, WithPredicates(acceptAll, rejectAll), IgnoreOwnStatus)
			if tc.trackReads {
				b.TrackReads()
			}
			predicates := b.forPredicates()
			creation := event.CreateEvent{Object: skipped, IsInInitialList: tc.inInitialList}

			accepted := predicate.And(predicates...).Create(creation)

			logged := strings.Contains(lastLogLine, `"for"="*v1.ReplicaSet"`)
			expect.Equal(t, "the event is accepted", accepted, false)
			expect.Equal(t, "the skip is logged", logged, tc.wantLogged)

			// The predicate of IgnoreOwnStatus comes first. If it were wrapped for logging, the
			// cache would have to decode whole objects for it.
			if _, ok := predicates[0].(extension.MetadataPredicate); !ok {
				t.Errorf("the first predicate is a %T, want a MetadataPredicate", predicates[0])
			}
		})
	}
}
