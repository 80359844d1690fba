// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package decoded

import (
	goruntime "runtime"
	"testing"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/cache/packed"
)

func TestObjectsOfEventsAreKeptUntilHandledOrSweptTwice(t *testing.T) {
	for _, c := range []struct {
		handlers, events, handled, sweeps int
		kept                              bool
	}{
		{0, 1, 0, 0, false}, {2, 0, 0, 0, false}, {2, 1, 1, 0, true}, {2, 1, 2, 0, false},
		{2, 2, 3, 0, true}, {2, 2, 4, 0, false}, {1, 1, 0, 1, true}, {1, 1, 0, 2, false},
	} {
		var e Events
		e.AddHandlers(c.handlers + 1)
		e.AddHandlers(-1)
		decode := func(o *packed.Object) runtime.Object {
			obj, err := e.Decode(o)
			if err != nil {
				t.Fatal(err)
			}
			return obj
		}
		first := map[*packed.Object]runtime.Object{}
		for range 2 {
			o := ofSize(t, 10)
			for range c.events {
				e.Expect(o)
			}
			first[o] = decode(o)
			for range c.handled {
				e.Handled(o)
			}
		}
		for range c.sweeps {
			e.Sweep()
		}
		goruntime.GC() // ends the sharing that packed objects do by themselves
		for o, obj := range first {
			if kept := decode(o) == obj; kept != c.kept {
				t.Errorf("%+v: kept is %t", c, kept)
			}
		}
	}
}
