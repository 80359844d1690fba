// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/webhook"
	"github.com/wherry-dev/wherry/webhook/certs"
)

// datedWatches counts the watches that the server has accepted with a Date header, from which
// package certs takes the time.
type datedWatches struct {
	next  http.RoundTripper
	count *atomic.Int32
}

func (w datedWatches) RoundTrip(req *http.Request) (*http.Response, error) {
	response, err := w.next.RoundTrip(req)
	accepted := err == nil && response.StatusCode == http.StatusOK
	if accepted && req.URL.Query().Has("watch") && response.Header.Get("Date") != "" {
		w.count.Add(1)
	}
	return response, err
}

// Package certs watches a webhook configuration, to restore its CA bundle if somebody removes it.
// That must work with the role of a new project, which allows no list, and a watch only by name.
func TestCAIsWatchedWithTheRoleOfANewProject(t *testing.T) {
	const name = "watched"
	c, port := newClient(t), freePort(t)
	hooks := webhookPerPort(sets.New(port))
	hooks.Name = name
	hooks.Webhooks[0].Rules = nil // it need not be called
	createForTest(t, c, hooks)
	createForTest(t, c, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name}})
	grantRoleOfANewProject(t, c, name)

	operator, watches := rest.CopyConfig(config), &atomic.Int32{}
	operator.Impersonate.UserName = name
	operator.Wrap(func(next http.RoundTripper) http.RoundTripper { return datedWatches{next, watches} })
	server, err := certs.NewServer(operator, webhook.Options{Host: "127.0.0.1", Port: port},
		certs.Options{
			Namespace:                       "default",
			Secret:                          name,
			Hosts:                           []string{"127.0.0.1"},
			ValidatingWebhookConfigurations: []string{name},
		})
	must(t, err)
	runInBackground(t, server)
	eventually(t, "the configuration is watched", func() error {
		if watches.Load() == 0 {
			return errors.New("no watch was accepted")
		}
		return nil
	})

	must(t, c.Get(t.Context(), client.ObjectKeyFromObject(hooks), hooks))
	want := string(hooks.Webhooks[0].ClientConfig.CABundle)
	hooks.Webhooks[0].ClientConfig.CABundle = nil
	must(t, c.Update(t.Context(), hooks))

	eventually(t, "the CA is written again", func() error {
		must(t, c.Get(t.Context(), client.ObjectKeyFromObject(hooks), hooks))
		if got := string(hooks.Webhooks[0].ClientConfig.CABundle); got == "" || got != want {
			return fmt.Errorf("the CAs are %q, want %q", got, want)
		}
		return nil
	})
}

// grantRoleOfANewProject gives a user access to the Secret and the webhook configuration that have
// the same name as the user.
func grantRoleOfANewProject(t *testing.T, c client.Client, name string) {
	createForTest(t, c, &rbacv1.ClusterRole{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Rules: []rbacv1.PolicyRule{
			{
				APIGroups:     []string{""},
				Resources:     []string{"secrets"},
				ResourceNames: []string{name},
				Verbs:         []string{"get", "update"},
			},
			{
				APIGroups:     []string{admissionv1.GroupName},
				Resources:     []string{"validatingwebhookconfigurations"},
				ResourceNames: []string{name},
				Verbs:         []string{"get", "patch", "watch"},
			},
		},
	})
	createForTest(t, c, &rbacv1.ClusterRoleBinding{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		RoleRef:    rbacv1.RoleRef{Kind: "ClusterRole", Name: name},
		Subjects:   []rbacv1.Subject{{Kind: "User", Name: name}},
	})
}
