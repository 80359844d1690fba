// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/wherry-dev/wherry/client"
)

func TestUsedByIsStoredData(t *testing.T) {
	kind := schema.GroupKind{Group: "example.com", Kind: "Site"}
	got := usedBy(kind, client.ObjectKey{Namespace: "default", Name: "blog"}, "example.com/dns")
	if want := "blog.default.wherry.dev/used-by-site-cd39f4b5-9bd2046f"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestFinalizerNamesItsUser(t *testing.T) {
	kind := schema.GroupKind{Group: "example.com", Kind: strings.Repeat("K", 63)}
	for user, named := range map[client.ObjectKey]bool{
		{Namespace: "a", Name: "b"}:            true,
		{Namespace: "a", Name: "b.wherry.dev"}: true,
		{Name: "b"}:                            true,
		{Name: "b.a"}:                          true,
		{Namespace: strings.Repeat("a", 63), Name: strings.Repeat("b", 178)}: true,
		{Namespace: "a", Name: strings.Repeat("b", 253)}:                     false,
		{Name: "system:b"}: false,
	} {
		finalizer := usedBy(kind, user, "example.com/dns")
		if wrong := validation.IsQualifiedName(finalizer); len(wrong) > 0 {
			t.Errorf("%s: %s", finalizer, wrong)
		}
		if got, found := userOf(finalizer, kind); found != named || found && got != user {
			t.Errorf("%s names %q, %t", finalizer, got, found)
		}
		if got, found := userOf(finalizer, schema.GroupKind{Group: "other.example.com", Kind: kind.Kind}); found {
			t.Errorf("%s names %q of another group", finalizer, got)
		}
	}
}
