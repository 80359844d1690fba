// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns

import (
	"errors"
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/controller/keep"
)

func TestSecretsAreCopiedPastATakenNameAndOutlastAFailedList(t *testing.T) {
	secret := func(name string, labels map[string]string) *corev1.Secret {
		return &corev1.Secret{
			Namespace: "a",
			Name:      name,
			Labels:    labels,
			Type:      "example.com/token",
		}
	}
	namespace := func(name string) *corev1.Namespace {
		return &corev1.Namespace{Name: name}
	}

	// The originals are in the namespace "a". In "b", a user's Secret has taken the name "1".
	w := newWorld(t,
		namespace("a"),
		namespace("b"),
		beingDeleted(namespace("c")),
		secret("1", shared()),
		secret("2", shared()),
		secret("private", nil),
		elsewhere(&corev1.Secret{ObjectMeta: named("1")}),
	)
	copyTo := func(name string) error {
		req := ctrl.Request{Name: name}
		_, err := (&SecretCopier{Client: w, From: "a"}).Reconcile(t.Context(), req)
		return err
	}

	// The source and a namespace that is being deleted get no copies.
	must(t, errors.Join(copyTo("a"), copyTo("c")))

	// The taken name is reported, but does not keep "2" from being copied.
	_, reason, _ := keep.StateOf(copyTo("b"))
	wantEqual(t, "the reason", reason, "NameTaken")

	// Only the next list fails, which is that of the originals. If the copier took that for an
	// empty list, it would delete its copies.
	next := "list SecretList"
	w.before = func(call string) {
		if call == "list SecretList" {
			w.failing, next = next, ""
		}
	}
	wantEqual(t, "the failed list is returned", errors.Is(copyTo("b"), errInjected), true)

	// The copies are the Secrets that have an owner.
	var all corev1.SecretList
	must(t, w.List(t.Context(), &all))
	var copies []string
	for _, s := range all.Items {
		if len(s.OwnerReferences) > 0 {
			copies = append(copies, fmt.Sprint(s.Namespace, "/", s.Name, " ", s.Type))
		}
	}
	wantEqual(t, "the copies", copies, []string{"b/2 example.com/token"})
}
