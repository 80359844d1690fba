// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package embedded_test

import (
	"fmt"
	"testing"

	"github.com/wherry-dev/wherry/internal/embedded"
)

type (
	// Thing is the interface that programs wrap. The test looks for a fmt.Stringer, which it hides.
	Thing       interface{ Do() }
	SecondThing interface{ Do() }
	hiddenThing interface{ Do() }

	wrapper struct{ Thing }
	pair    struct {
		Thing
		SecondThing
	}
	named   string
	unnamed int
)

func (named) Do()              {}
func (n named) String() string { return string(n) }
func (unnamed) Do()            {}
func (pair) Do()               {}

type namedWrapper struct{ Thing }

func (*namedWrapper) String() string { return "wrapper" }

type holder struct {
	unnamed
	Held Thing
}

func TestFind(t *testing.T) {
	cycle, deep := &wrapper{}, Thing(named("deep"))
	cycle.Thing = cycle
	for range 7 {
		deep = &wrapper{deep}
	}
	for name, c := range map[string]struct {
		in   Thing
		want string // empty if there is none
	}{
		"itself":               {named("a"), "a"},
		"embedded":             {wrapper{named("a")}, "a"},
		"in an unexported one": {struct{ *wrapper }{&wrapper{named("a")}}, "a"},
		"seven wrappers":       {deep, "deep"},
		"the outermost":        {&namedWrapper{named("a")}, "wrapper"},
		"the first":            {pair{named("a"), named("b")}, "a"},
		"the second":           {pair{unnamed(0), named("b")}, "b"},
		"nil":                  {nil, ""},
		"nil is embedded":      {wrapper{}, ""},
		"a nil pointer":        {wrapper{(*namedWrapper)(nil)}, ""},
		"no struct":            {unnamed(0), ""},
		"not embedded":         {holder{Held: named("a")}, ""},
		"unexported":           {struct{ hiddenThing }{named("a")}, ""},
		"a cycle":              {cycle, ""},
	} {
		found, ok := embedded.Find[fmt.Stringer](c.in)
		if ok != (c.want != "") || ok != (found != nil) || ok && found.String() != c.want {
			t.Errorf("%s: got %v, %t, want %q", name, found, ok, c.want)
		}
	}
}
