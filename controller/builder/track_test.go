// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package builder

import (
	"strings"
	"testing"

	"github.com/go-logr/logr/funcr"

	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/predicate"
	"github.com/wherry-dev/wherry/internal/extension"
)

func TestOnlySkipsAtTheStartOfTrackReadsAreLogged(t *testing.T) {
	for _, c := range []struct{ tracks, initial bool }{{true, true}, {true, false}, {false, true}} {
		w, logged := newFakeManager(t), false
		w.log = funcr.New(func(_, line string) { logged = strings.Contains(line, `"for"="*v1.ReplicaSet"`) }, funcr.Options{})
		b := ControllerManagedBy(w).For(set(""), WithPredicates(predicate.Funcs{}, red()), IgnoreOwnStatus)
		if c.tracks {
			b.TrackReads()
		}
		predicates := b.forPredicates()
		accepted := predicate.And(predicates...).Create(event.CreateEvent{Object: set("web", "blue"), IsInInitialList: c.initial})
		if accepted || logged != (c.tracks && c.initial) {
			t.Errorf("%+v: accepted: %t, logged: %t", c, accepted, logged)
		}
		if _, ok := predicates[0].(extension.MetadataPredicate); !ok {
			t.Errorf("%+v: objects are decoded for IgnoreOwnStatus", c)
		}
	}
}
