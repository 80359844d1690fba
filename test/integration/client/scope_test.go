// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client_test

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests check that a write reaches no further than the program has asked for.

// namespaceWithOwners returns a namespace with the ConfigMaps "mine" and "theirs". Each has its name
// as the label "owner", and both have the label "old".
func namespaceWithOwners(t *testing.T, c client.Client) string {
	t.Helper()
	ns := namespace(t, c)
	for _, name := range []string{"mine", "theirs"} {
		meta := metav1.ObjectMeta{Namespace: ns, Name: name, Labels: labels.Set{"owner": name, "old": "yes"}}
		must(t, c.Create(t.Context(), &corev1.ConfigMap{ObjectMeta: meta}))
	}
	return ns
}

func ownersLeft(t *testing.T, c client.Client, ns string) (names []string) {
	t.Helper()
	var list corev1.ConfigMapList
	must(t, c.List(t.Context(), &list, client.InNamespace(ns), client.HasLabels{"owner"}))
	for _, cm := range list.Items {
		names = append(names, cm.Name)
	}
	return names
}

func TestDeleteAllOfHonoursEverySelector(t *testing.T) {
	t.Parallel()
	c := newClient(t, client.Options{})
	mine := client.MatchingLabels{"owner": "mine"}
	old := client.MatchingLabelsSelector{Selector: labels.Set{"old": "yes"}.AsSelector()}

	for name, selectors := range map[string]func(ns string) []client.DeleteAllOfOption{
		"selector first": func(string) []client.DeleteAllOfOption { return []client.DeleteAllOfOption{old, mine} },
		"selector last":  func(string) []client.DeleteAllOfOption { return []client.DeleteAllOfOption{mine, old} },
		"two fields": func(ns string) []client.DeleteAllOfOption {
			return []client.DeleteAllOfOption{
				client.MatchingFields{"metadata.name": "mine"}, client.MatchingFields{"metadata.namespace": ns},
			}
		},
	} {
		ns := namespaceWithOwners(t, c)

		must(t, c.DeleteAllOf(t.Context(), &corev1.ConfigMap{}, append(selectors(ns), client.InNamespace(ns))...))

		expect.Equal(t, name, ownersLeft(t, c, ns), []string{"theirs"})
	}
}

func TestNamespacedClientDeletesOnlyWhereItWasAskedTo(t *testing.T) {
	t.Parallel()
	c := newClient(t, client.Options{})
	own, other := namespaceWithOwners(t, c), namespaceWithOwners(t, c)
	namespaced := client.NewNamespacedClient(c, own)

	err := namespaced.DeleteAllOf(t.Context(), &corev1.ConfigMap{}, client.InNamespace(other))
	expect.Contains(t, "error", fmt.Sprint(err), "does not match the namespace "+own)
	expect.Equal(t, "own namespace after the refusal", ownersLeft(t, c, own), []string{"mine", "theirs"})

	must(t, namespaced.DeleteAllOf(t.Context(), &corev1.ConfigMap{}, client.MatchingLabels{"owner": "mine"}))
	expect.Equal(t, "after a call without a namespace", ownersLeft(t, c, own), []string{"theirs"})

	must(t, namespaced.DeleteAllOf(t.Context(), &corev1.ConfigMap{}, client.InNamespace(own)))
	expect.Equal(t, "after a call with its own namespace", ownersLeft(t, c, own), nil)
	expect.Equal(t, "other namespace", ownersLeft(t, c, other), []string{"mine", "theirs"})
}

// Sharing the operator's HTTP client gives a tenant's client none of the operator's permissions,
// and takes none from the operator.
func TestImpersonationWithTheOperatorsHTTPClient(t *testing.T) {
	t.Parallel()
	httpClient, err := rest.HTTPClientFor(config)
	must(t, err)
	operator := newClient(t, client.Options{HTTPClient: httpClient})
	asTenant := rest.CopyConfig(config)
	asTenant.Impersonate.UserName = "tenant"
	tenant, err := client.New(asTenant, client.Options{HTTPClient: httpClient})
	must(t, err)
	cm := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: namespace(t, operator), Name: "a"}}

	expectReason(t, "Create as the tenant", tenant.Create(t.Context(), cm.DeepCopy()), metav1.StatusReasonForbidden)
	expect.ErrorIs(t, "Create as the operator", operator.Create(t.Context(), cm), nil)
}
