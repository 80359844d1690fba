// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/test/envtest"
)

func (f *fixture) clientFor(config *rest.Config) client.Client {
	f.Helper()
	c, err := client.New(config, client.Options{Scheme: scheme})
	f.must(err)
	return c
}

// tenantConfig is for a user who may use only the Secrets in the namespace of the test.
func (f *fixture) tenantConfig() *rest.Config {
	rule := rbacv1.PolicyRule{APIGroups: []string{""}, Resources: []string{"secrets"}, Verbs: []string{"*"}}
	f.must(live.Create(f.Context(), &rbacv1.Role{ObjectMeta: f.named("tenant"), Rules: []rbacv1.PolicyRule{rule}}))
	f.must(live.Create(f.Context(), &rbacv1.RoleBinding{
		ObjectMeta: f.named("tenant"),
		RoleRef:    rbacv1.RoleRef{Kind: "Role", Name: "tenant"},
		Subjects:   []rbacv1.Subject{{Kind: "User", Name: f.ns}},
	}))
	config := rest.CopyConfig(cfg)
	config.Impersonate.UserName = f.ns
	c := f.clientFor(config)
	f.untilSuccess(func() error { return c.List(f.Context(), &corev1.SecretList{}, client.InNamespace(f.ns)) })
	return config
}

// applyNamespaceAndSecret applies the Namespace of the test with one client, and then a retained
// Secret in that namespace with another.
func (f *fixture) applyNamespaceAndSecret(first, second client.Client) (ofNamespace, ofSecret error) {
	f.patch(f.site, `{"metadata":{"finalizers":["example.com/children"]}}`)
	outer := keep.Children{FieldOwner: "outer", Kinds: []client.ObjectList{&corev1.NamespaceList{}}, Anywhere: true}
	ofSecret = f.reconcileTimes(1, func(ctx context.Context, _ int) error {
		namespace := &corev1.Namespace{}
		namespace.Name = f.ns
		ofNamespace = outer.Apply(ctx, first, f.site, keep.With(namespace, keep.Adopt))
		return setOf(&corev1.SecretList{}).Apply(ctx, second, f.site, keep.With(f.object(secretYAML), keep.Retain))
	})[0]
	return ofNamespace, ofSecret
}

func TestNamespaceInASpokeHoldsUpNoSecretInTheHub(t *testing.T) {
	f, env := newFixture(t), &envtest.Environment{}
	config, err := env.Start()
	f.must(err)
	t.Cleanup(func() { f.must(env.Stop()) })
	spoke := f.clientFor(config)

	t.Run("the role lacks namespaces", func(t *testing.T) {
		f := newNamespace(t)
		ofNamespace, ofSecret := f.applyNamespaceAndSecret(spoke, f.clientFor(f.tenantConfig()))
		f.must(ofNamespace)
		f.must(ofSecret)
		f.wantOutlivesOwner(secretYAML)
	})
	t.Run("the spoke is down", func(t *testing.T) {
		f := newNamespace(t)
		f.must(env.Stop())
		ofNamespace, ofSecret := f.applyNamespaceAndSecret(spoke, live)
		f.wantError(ofNamespace, "Namespace "+f.ns)
		f.must(ofSecret)
		f.wantOutlivesOwner(secretYAML)
	})
}

func TestOneClusterIsRecognisedThroughAnyClient(t *testing.T) {
	for name, configOf := range map[string]func(*fixture) *rest.Config{
		"a tenant": (*fixture).tenantConfig,
		"a tenant without the CA": func(f *fixture) *rest.Config {
			config := f.tenantConfig()
			config.Host, config.CAData, config.Insecure = strings.TrimSuffix(config.Host, "/")+"/", nil, true
			return config
		},
		"a tenant at another address, with the CA in a file": func(f *fixture) *rest.Config {
			config := f.tenantConfig()
			config.Host, config.CAFile = strings.Replace(config.Host, "127.0.0.1", "localhost", 1), filepath.Join(f.TempDir(), "ca.crt")
			if config.Host == cfg.Host {
				f.Fatalf("both configs have the host %s, want two addresses", cfg.Host)
			}
			f.must(os.WriteFile(config.CAFile, config.CAData, 0o600))
			config.CAData = nil
			return config
		},
		"an administrator behind a proxy": func(f *fixture) *rest.Config {
			target, err := url.Parse(cfg.Host)
			f.must(err)
			proxy := httputil.NewSingleHostReverseProxy(target)
			proxy.Transport, err = rest.TransportFor(cfg)
			f.must(err)
			server := httptest.NewServer(proxy)
			f.Cleanup(server.Close)
			return &rest.Config{Host: server.URL}
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newNamespace(t)
			second := f.clientFor(configOf(f))
			f.must(second.List(t.Context(), &corev1.SecretList{}, client.InNamespace(f.ns)))
			ofNamespace, ofSecret := f.applyNamespaceAndSecret(live, second)
			f.must(ofNamespace)
			f.wantStalled(ofSecret, "Refused", `add Secret to the Kinds of the set "outer"`)
			f.wantGone(f.object(secretYAML))
		})
	}
}
