// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/webhook/authentication"
)

const (
	tokenPath = "/authenticate"
	// cacheTTL is how long the API server caches a response. Successful responses are cached for
	// 10 seconds in any case.
	cacheTTL = "1ms"
)

// reviewToken is the authentication webhook. The token selects its response. It must have no space,
// because the API server drops everything after one.
func reviewToken(_ context.Context, req authentication.Request) authentication.Response {
	jane := authenticationv1.UserInfo{Username: "jane", UID: "7", Groups: []string{"team"}}
	switch req.Spec.Token {
	case "good", "good-but-never-cached":
		return authentication.ReviewResponse(true, jane, "", req.Spec.Audiences...)
	case "unaware": // ignores audiences
		return authentication.Authenticated("", jane)
	case "for-another-audience":
		return authentication.ReviewResponse(true, jane, "", "somebody-else")
	case "broken":
		return authentication.Errored(errors.New("the directory is down"))
	case "panic":
		panic("secret")
	}
	return authentication.Unauthenticated("unknown token", authenticationv1.UserInfo{})
}

// writeWebhookKubeconfig writes the file that configures the API server's webhook for tokens.
func writeWebhookKubeconfig(t *testing.T, url string) string {
	t.Helper()
	k := clientcmdapi.NewConfig()
	k.Clusters["webhook"] = &clientcmdapi.Cluster{Server: url, CertificateAuthorityData: certificate.CABundle}
	k.Contexts["webhook"] = &clientcmdapi.Context{Cluster: "webhook"}
	k.CurrentContext = "webhook"
	file := filepath.Join(t.TempDir(), "tokens.kubeconfig")
	must(t, clientcmd.WriteToFile(*k, file))
	return file
}

// TestTokensAreReviewed makes an API server use our webhook to authenticate tokens.
func TestTokensAreReviewed(t *testing.T) {
	port := freePort(t)
	configFile := writeWebhookKubeconfig(t, fmt.Sprintf("https://127.0.0.1:%d%s", port, tokenPath))
	env := &envtest.Environment{}
	env.ControlPlane.GetAPIServer().Configure().
		Set("authentication-token-webhook-config-file", configFile).
		Set("authentication-token-webhook-version", "v1").
		Set("authentication-token-webhook-cache-ttl", cacheTTL)
	admin := harness.Start(t, env)
	stop := serveTokens(t, admin, port)
	before := requestCount(t, tokenPath)

	for _, token := range []string{"good", "unaware"} {
		user, err := whoIs(t, admin, token)

		expect.ErrorIs(t, token, err, nil)
		expect.Equal(t, token+": name", user.Username, "jane")
		expect.Equal(t, token+": UID", user.UID, "7")
		for _, group := range []string{"team", "system:authenticated"} {
			if !slices.Contains(user.Groups, group) {
				t.Errorf("%s: got the groups %q, want %s among them", token, user.Groups, group)
			}
		}
	}
	for _, token := range []string{"for-another-audience", "unknown", "broken", "panic"} {
		if user, err := whoIs(t, admin, token); !apierrors.IsUnauthorized(err) {
			t.Errorf("%s: got %+v and %v, want Unauthorized", token, user, err)
		}
	}
	if got := requestCount(t, tokenPath) - before; got < 6 {
		t.Errorf("the webhook counted %v requests, want at least one for each of six tokens", got)
	}

	// Without its webhook, the API server refuses such tokens, except those that it has cached.
	// Other users are not affected.
	stop()
	began := time.Now()
	if user, err := whoIs(t, admin, "good-but-never-cached"); !apierrors.IsUnauthorized(err) {
		t.Errorf("without the webhook: got %+v and %v, want Unauthorized", user, err)
	}
	t.Logf("refused after %s without the webhook", time.Since(began).Round(time.Millisecond))

	c, err := client.New(admin, client.Options{})
	must(t, err)
	expect.ErrorIs(t, "List by the administrator", c.List(t.Context(), &corev1.NamespaceList{}), nil)
}

// serveTokens runs a manager with the webhook until stop is called.
func serveTokens(t *testing.T, config *rest.Config, port int) (stop func()) {
	t.Helper()
	m, err := manager.New(config, managerOptions(port))
	must(t, err)
	server := m.GetWebhookServer()
	server.Register(tokenPath, &authentication.Webhook{Handler: authentication.HandlerFunc(reviewToken)})

	stop = runInBackground(t, m)
	eventually(t, "the webhook server has started", func() error { return server.StartedChecker()(nil) })
	return stop
}

// whoIs returns the user whom the API server recognises by a token.
func whoIs(t *testing.T, config *rest.Config, token string) (authenticationv1.UserInfo, error) {
	t.Helper()
	bearer := rest.AnonymousClientConfig(config)
	bearer.BearerToken = token
	c, err := client.New(bearer, client.Options{})
	must(t, err)
	review := &authenticationv1.SelfSubjectReview{}
	err = c.Create(t.Context(), review)
	return review.Status.UserInfo, err
}
