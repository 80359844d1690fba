// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package embedded_test

import (
	"fmt"
	"testing"

	"github.com/wherry-dev/wherry/internal/embedded"
	"github.com/wherry-dev/wherry/internal/expect"
)

type (
	// Doer is an interface that programs wrap. Embedding it hides all other methods of the value.
	Doer           interface{ Do() }
	SecondDoer     interface{ Do() }
	unexportedDoer interface{ Do() }

	// stringer is a Doer that is also a fmt.Stringer. plainDoer is not.
	stringer  string
	plainDoer int

	wrapper         struct{ Doer }
	stringerWrapper struct{ Doer } // is a fmt.Stringer itself
	twoEmbedded     struct {
		Doer
		SecondDoer
	}
	withNamedField struct {
		plainDoer
		Field Doer
	}
)

func (stringer) Do()                    {}
func (s stringer) String() string       { return string(s) }
func (plainDoer) Do()                   {}
func (twoEmbedded) Do()                 {}
func (*stringerWrapper) String() string { return "wrapper" }

// Find looks through embedded fields for a value with a given interface, here fmt.Stringer.
func TestFind(t *testing.T) {
	cycle := &wrapper{}
	cycle.Doer = cycle
	var deepest Doer = stringer("deep")
	for range 7 { // the most wrappers that Find looks through
		deepest = &wrapper{deepest}
	}

	const notFound = ""
	tests := map[string]struct {
		value Doer
		want  string // the String of the result
	}{
		"the value itself":         {value: stringer("a"), want: "a"},
		"in a wrapper":             {value: wrapper{stringer("a")}, want: "a"},
		"in an unexported wrapper": {value: struct{ *wrapper }{&wrapper{stringer("a")}}, want: "a"},
		"at the depth limit":       {value: deepest, want: "deep"},
		"the outermost match wins": {value: &stringerWrapper{stringer("a")}, want: "wrapper"},
		"the first field wins":     {value: twoEmbedded{stringer("a"), stringer("b")}, want: "a"},
		"in the second field":      {value: twoEmbedded{plainDoer(0), stringer("b")}, want: "b"},

		"nil":                  {value: nil, want: notFound},
		"embedded nil":         {value: wrapper{}, want: notFound},
		"embedded nil pointer": {value: wrapper{(*stringerWrapper)(nil)}, want: notFound},
		"not a struct":         {value: plainDoer(0), want: notFound},
		"named field":          {value: withNamedField{Field: stringer("a")}, want: notFound},
		"unexported field":     {value: struct{ unexportedDoer }{stringer("a")}, want: notFound},
		"cycle of wrappers":    {value: cycle, want: notFound},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			found, ok := embedded.Find[fmt.Stringer](tc.value)

			expect.Equal(t, "ok", ok, tc.want != notFound)
			if ok {
				expect.Equal(t, "result", found.String(), tc.want)
			} else {
				expect.Equal(t, "result", found, nil)
			}
		})
	}
}
