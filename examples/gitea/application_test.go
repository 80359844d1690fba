// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	gitea "gitea.dev/sdk"
	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
)

func (f *fixture) oauthSecret() *corev1.Secret {
	return &corev1.Secret{Namespace: f.namespace, Name: f.app.Name + "-oauth"}
}

// checkSecretWorks asks Gitea whether the stored client secret is the current one. Gitea checks the
// secret before the authorization code, so its complaint about a made-up code shows that it is.
func (f *fixture) checkSecretWorks() error {
	secret := f.oauthSecret()
	if err := live.Get(f.Context(), client.ObjectKeyFromObject(secret), secret); err != nil {
		return err
	}
	res, err := (&http.Client{Timeout: patience}).PostForm(giteaURL+"/login/oauth/access_token", url.Values{
		"grant_type": {"authorization_code"}, "code": {"made-up"},
		"client_id": {string(secret.Data["client-id"])}, "client_secret": {string(secret.Data["client-secret"])},
	})
	f.must(err)
	answer, err := io.ReadAll(res.Body)
	f.must(err, res.Body.Close())

	if want := "client is not authorized"; !strings.Contains(string(answer), want) {
		return fmt.Errorf("with the stored secret, Gitea answers %s, want %q", answer, want)
	}
	return nil
}

// Whatever replaces or loses the client secret, the Secret gets the current one. Nothing else does.
func TestSecretThatIsShownOnce(t *testing.T) {
	f := newParallelFixture(t)
	f.deploy(f.app)
	f.must(f.checkSecretWorks())
	f.awaitMore(6, "GET /user/applications")
	expect.Equal(t, "updates of a new application", len(f.sent("PATCH")), 1)

	f.patch(f.app, `{"spec":{"redirectURIs":["https://wiki.example.com/second"]}}`)
	f.awaitReason(f.app, "Reconciled")
	f.must(f.checkSecretWorks())

	f.must(live.Delete(t.Context(), f.oauthSecret()))
	f.eventually(f.checkSecretWorks)

	id := number(f.app.Status.ID)
	app := f.giteaResult(f.sdk.OAuth2.GetApplication(t.Context(), id))
	drift := gitea.CreateApplicationOption{Name: app.Name, RedirectURIs: []string{"https://example.com"}, ConfidentialClient: true}
	f.giteaResult(f.sdk.OAuth2.UpdateApplication(t.Context(), id, drift))
	f.eventually(f.checkSecretWorks)

	f.remove(f.app)
	f.awaitGone(f.oauthSecret())
	f.must(f.checkGiteaHas())
}

// If the response with a new secret is lost, the application already matches the spec, but the stored
// secret no longer works. The object must not be Ready until it does.
func TestResponseWithTheSecretIsLost(t *testing.T) {
	f := newParallelFixture(t)
	f.deploy(f.app)
	var isLost atomic.Bool
	f.setInterceptor(func(w http.ResponseWriter, req *http.Request, forward func(http.ResponseWriter)) {
		if req.Method == http.MethodPatch && !isLost.Swap(true) {
			forward(httptest.NewRecorder())
			w.WriteHeader(http.StatusGatewayTimeout)
			return
		}
		forward(w)
	})

	f.patch(f.app, `{"spec":{"redirectURIs":["https://wiki.example.com/second"]}}`)
	f.awaitReason(f.app, "Reconciled")

	expect.Equal(t, "a response was lost", isLost.Load(), true)
	f.must(f.checkSecretWorks())
}

// Two overlapping updates can leave the name of one and the secret of the other. The test produces that
// state with an update that keeps the name, as a person does who regenerates the secret.
func TestSecretIsReplacedBehindItsID(t *testing.T) {
	f := newParallelFixture(t)
	f.deploy(f.app)

	id := number(f.app.Status.ID)
	app := f.giteaResult(f.sdk.OAuth2.GetApplication(t.Context(), id))
	same := gitea.CreateApplicationOption{Name: app.Name, RedirectURIs: app.RedirectURIs, ConfidentialClient: true}
	f.giteaResult(f.sdk.OAuth2.UpdateApplication(t.Context(), id, same))

	f.eventually(f.checkSecretWorks)
}

// An update that has timed out can still arrive, and would replace the secret of an early retry.
func TestRetryWaitsForAnUpdateThatHasTimedOut(t *testing.T) {
	f := newParallelFixture(t)
	f.deploy(f.app)
	updates := make(chan time.Time, 10)
	f.setInterceptor(func(w http.ResponseWriter, req *http.Request, forward func(http.ResponseWriter)) {
		if req.Method == http.MethodPatch {
			updates <- time.Now()
			if len(updates) == 1 {
				w.WriteHeader(http.StatusGatewayTimeout)
				return
			}
		}
		forward(w)
	})

	f.patch(f.app, `{"spec":{"redirectURIs":["https://wiki.example.com/second"]}}`)
	f.awaitReason(f.app, "Reconciled")

	f.must(f.checkSecretWorks())
	if first, retry := <-updates, <-updates; retry.Sub(first) < createWait {
		t.Errorf("got the retry after %s, want at least %s", retry.Sub(first), createWait)
	}
}
