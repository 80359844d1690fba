// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package predicate_test

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/predicate"
)

// customPredicate is a user's predicate that embeds a built-in one, and overrides a method.
type customPredicate struct {
	predicate.GenerationChangedPredicate
}

func (customPredicate) Update(event.UpdateEvent) bool { panic("user code") }

// The deprecated Inline reports whether a predicate can neither block nor panic. That is true only
// of the built-in predicates, and only if they call no function that the user has provided.
func TestInline(t *testing.T) {
	selector, err := predicate.LabelSelectorPredicate(metav1.LabelSelector{})
	if err != nil {
		t.Fatal(err)
	}
	builtin := predicate.GenerationChangedPredicate{}
	builtinWithFunc := builtin
	builtinWithFunc.CreateFunc = func(event.CreateEvent) bool { return true }
	userFunc := predicate.NewPredicateFuncs(func(client.Object) bool { return true })
	and, or, not := predicate.And[client.Object], predicate.Or[client.Object], predicate.Not[client.Object]

	cases := map[string]struct {
		predicate predicate.Predicate
		want      bool
	}{
		"built-in":               {predicate: builtin, want: true},
		"pointer to a built-in":  {predicate: &builtin, want: true},
		"ResourceVersionChanged": {predicate: predicate.ResourceVersionChangedPredicate{}, want: true},
		"label selector":         {predicate: selector, want: true},
		"combined built-ins":     {predicate: and(builtin, not(builtin), or(builtin)), want: true},

		"user's function":          {predicate: userFunc, want: false},
		"built-in with a function": {predicate: builtinWithFunc, want: false},
		"And with a function":      {predicate: and(builtin, userFunc), want: false},
		"Or with a function":       {predicate: or(builtin, userFunc), want: false},
		"Not of a function":        {predicate: not(userFunc), want: false},
		"custom type":              {predicate: customPredicate{}, want: false},
		"nil":                      {predicate: nil, want: false},

		// Any function counts as user code, even a method of a built-in predicate.
		"UpdateFunc":  {predicate: predicate.Funcs{UpdateFunc: builtin.Update}, want: false},
		"DeleteFunc":  {predicate: predicate.Funcs{DeleteFunc: builtin.Delete}, want: false},
		"GenericFunc": {predicate: predicate.Funcs{GenericFunc: builtin.Generic}, want: false},
	}
	for name, tc := range cases {
		if got := predicate.Inline(tc.predicate); got != tc.want {
			t.Errorf("%s: Inline returned %t, want %t", name, got, tc.want)
		}
	}
}
