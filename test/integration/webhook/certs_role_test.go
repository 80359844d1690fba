// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/webhook"
	"github.com/wherry-dev/wherry/webhook/certs"
)

// datedWatches counts the watches that the server has accepted with a Date header, from which package certs takes the time.
type datedWatches struct {
	next  http.RoundTripper
	count *atomic.Int32
}

func (w datedWatches) RoundTrip(req *http.Request) (*http.Response, error) {
	response, err := w.next.RoundTrip(req)
	if err == nil && req.URL.Query().Has("watch") && response.StatusCode == http.StatusOK && response.Header.Get("Date") != "" {
		w.count.Add(1)
	}
	return response, err
}

// The role of a new project allows a watch only of the named object, and no list.
func TestCAIsWatchedWithTheRoleOfANewProject(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	const name = "watched"
	scheme, groups := runtime.NewScheme(), runtime.NewSchemeBuilder(corev1.AddToScheme, admissionv1.AddToScheme, rbacv1.AddToScheme)
	check(groups.AddToScheme(scheme))
	c, err := client.New(config, client.Options{Scheme: scheme})
	check(err)
	port, meta := freePort(t), metav1.ObjectMeta{Name: name}
	hooks := hooksAt(sets.New(port))
	hooks.Name, hooks.Webhooks[0].Rules = name, nil
	for _, obj := range []client.Object{
		hooks,
		&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name}},
		&rbacv1.ClusterRole{ObjectMeta: meta, Rules: []rbacv1.PolicyRule{
			{APIGroups: []string{""}, Resources: []string{"secrets"}, ResourceNames: []string{name}, Verbs: []string{"get", "update"}},
			{APIGroups: []string{admissionv1.GroupName}, Resources: []string{"validatingwebhookconfigurations"}, ResourceNames: []string{name}, Verbs: []string{"get", "patch", "watch"}},
		}},
		&rbacv1.ClusterRoleBinding{ObjectMeta: meta, RoleRef: rbacv1.RoleRef{Kind: "ClusterRole", Name: name}, Subjects: []rbacv1.Subject{{Kind: "User", Name: name}}},
	} {
		check(c.Create(t.Context(), obj))
		t.Cleanup(func() { check(c.Delete(context.Background(), obj)) })
	}

	operator, watches := rest.CopyConfig(config), &atomic.Int32{}
	operator.Impersonate.UserName = name
	operator.Wrap(func(next http.RoundTripper) http.RoundTripper { return datedWatches{next, watches} })
	server, err := certs.NewServer(operator, webhook.Options{Host: "127.0.0.1", Port: port},
		certs.Options{Namespace: "default", Secret: name, Hosts: []string{"127.0.0.1"}, ValidatingWebhookConfigurations: []string{name}})
	check(err)
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		if err := server.Start(t.Context()); err != nil {
			t.Error(err)
		}
	})
	eventually(t, "the configuration is watched", func() error {
		if watches.Load() == 0 {
			return errors.New("no watch was accepted")
		}
		return nil
	})

	check(c.Get(t.Context(), client.ObjectKeyFromObject(hooks), hooks))
	want := string(hooks.Webhooks[0].ClientConfig.CABundle)
	hooks.Webhooks[0].ClientConfig.CABundle = nil
	check(c.Update(t.Context(), hooks))
	eventually(t, "the CA is written again", func() error {
		check(c.Get(t.Context(), client.ObjectKeyFromObject(hooks), hooks))
		if got := string(hooks.Webhooks[0].ClientConfig.CABundle); got == "" || got != want {
			return fmt.Errorf("the CAs are %q, want %q", got, want)
		}
		return nil
	})
}
