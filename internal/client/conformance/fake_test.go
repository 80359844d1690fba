// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package conformance

import (
	"path"
	"strings"
	"sync"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
)

// newFake returns a fake client that knows what the server reads from the definition of Widget.
func newFake(b fake.Behaviour) client.WithWatch {
	mapper := meta.NewDefaultRESTMapper([]schema.GroupVersion{WidgetKind.GroupVersion()})
	mapper.Add(WidgetKind, meta.RESTScopeNamespace)
	builder := fake.NewClientBuilder().WithRESTMapper(mapper).WithStatusSubresource(NewWidget()).WithReturnManagedFields()
	return builder.WithServerBehaviour(b).Build()
}

// used contains the differences that were found.
var used sync.Map

func allowed(name, line string) bool {
	ok := false
	for _, d := range Differences {
		if match, _ := path.Match(d.Case, name); match && strings.Contains(line, d.Field) {
			used.Store(d, true)
			ok = true
		}
	}
	return ok
}

// TestFakeAnswersLikeTheServer runs all cases with all optional behaviours.
func TestFakeAnswersLikeTheServer(t *testing.T) {
	kept, err := Kept()
	if err != nil {
		t.Fatal(err)
	}
	t.Run("cases", func(t *testing.T) {
		for _, c := range Cases() {
			t.Run(c.Name, func(t *testing.T) {
				want, ok := kept[c.Name]
				if !ok {
					t.Fatal("there are no responses of the server: record them with `go -C test test ./integration/conformance -record`")
				}
				for _, line := range Diff(want, Play(t, newFake(fake.AllBehaviours), c)) {
					if !allowed(c.Name, line) {
						t.Error(line)
					}
				}
			})
		}
	})
	for _, d := range Differences {
		if _, ok := used.Load(d); !ok {
			t.Errorf("the difference %q %q no longer exists: remove it from the list", d.Case, d.Field)
		}
	}
}

// TestEachCaseNeedsWhatItSays runs each case with only the optional behaviours that it needs.
func TestEachCaseNeedsWhatItSays(t *testing.T) {
	kept, err := Kept()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range Cases() {
		t.Run(c.Name, func(t *testing.T) {
			for _, line := range Diff(kept[c.Name], Play(t, newFake(c.Needs), c)) {
				if !allowed(c.Name, line) {
					t.Error(line)
				}
			}
		})
	}
}

func TestCases(t *testing.T) {
	cases := Cases()
	names := map[string]bool{}
	for _, c := range cases {
		if names[c.Name] {
			t.Errorf("two cases have the name %q", c.Name)
		}
		names[c.Name] = true
	}
	if len(cases) < 150 {
		t.Errorf("only %d cases", len(cases))
	}
	t.Logf("%d cases", len(cases))
}
