// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package names

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// UsedBy builds the finalizer that a "user", such as a Site, puts on an object that it needs. These
// finalizers are stored in clusters, so their format must never change.
func TestUsedByIsStoredData(t *testing.T) {
	kind := schema.GroupKind{Group: "example.com", Kind: "Site"}
	user := client.ObjectKey{Namespace: "default", Name: "blog"}

	got := UsedBy(kind, user, ShortHash("example.com/dns"))

	expect.Equal(t, "finalizer", got, "blog.default.wherry.dev/used-by-site-cd39f4b5-9bd2046f")
}

// The finalizer is valid for any user. UserOf recovers the user from it, provided that
// NAME.NAMESPACE.wherry.dev is a DNS name, which has at most 253 characters.
func TestFinalizerNamesItsUser(t *testing.T) {
	longestKind := schema.GroupKind{Group: "example.com", Kind: strings.Repeat("K", 63)}
	inOtherGroup := schema.GroupKind{Group: "other.example.com", Kind: longestKind.Kind}
	tests := map[string]struct {
		namespace, name string
		wantFound       bool
	}{
		"namespaced":                {namespace: "a", name: "b", wantFound: true},
		"name ends with our domain": {namespace: "a", name: "b.wherry.dev", wantFound: true},
		"cluster-scoped":            {name: "b", wantFound: true},
		"cluster-scoped with a dot": {name: "b.a", wantFound: true},
		"exactly 253 characters": {
			namespace: strings.Repeat("a", 63), name: strings.Repeat("b", 178), wantFound: true,
		},
		"too long":       {namespace: "a", name: strings.Repeat("b", 253), wantFound: false},
		"not a DNS name": {name: "system:b", wantFound: false},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			user := client.ObjectKey{Namespace: tc.namespace, Name: tc.name}

			finalizer := UsedBy(longestKind, user, ShortHash("example.com/dns"))
			expect.Equal(t, "problems with "+finalizer, validation.IsQualifiedName(finalizer), nil)

			got, found := UserOf(finalizer, longestKind)
			expect.Equal(t, "found", found, tc.wantFound)
			if found {
				expect.Equal(t, "user", got, user)
			}

			_, found = UserOf(finalizer, inOtherGroup)
			expect.Equal(t, "found for a kind of another group", found, false)
		})
	}
}
