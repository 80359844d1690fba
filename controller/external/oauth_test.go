// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package external_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/oauth2/clientcredentials"

	"github.com/wherry-dev/wherry/controller/external"
	"github.com/wherry-dev/wherry/internal/expect"
)

// oauthService issues tokens for secrets that start with "right". It refuses every other request, and
// echoes that request's token and body.
type oauthService struct {
	logins int
	valid  string
}

func (s *oauthService) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	_, secret, _ := req.BasicAuth()
	body, _ := io.ReadAll(req.Body) // it is in memory
	switch {
	case req.URL.Path == "/login" && strings.HasPrefix(secret, "right"):
		s.logins++
		s.valid = fmt.Sprint("access-token-", s.logins)
		w.Header().Set("Content-Type", "application/json")
		reply(w, map[string]any{"access_token": s.valid, "expires_in": 3600})
	case req.Header.Get("Authorization") != "Bearer "+s.valid:
		http.Error(w, "unknown: "+string(body), http.StatusUnauthorized)
	default:
		http.Error(w, s.valid+" cannot create "+string(body), http.StatusBadRequest)
	}
}

func oauthConfig(secret string) *clientcredentials.Config {
	return &clientcredentials.Config{ClientID: "id", ClientSecret: secret, TokenURL: "https://login.test/login"}
}

func postWith(config *clientcredentials.Config) script {
	return func(ctx context.Context, s *external.Session) error {
		s.UseOAuth(config)
		return post(ctx, s)
	}
}

func TestOAuthTokenIsSharedAndRenewed(t *testing.T) {
	service := &oauthService{}
	inBubble(t, service, ThingSpec{}, func(f *fixture) {
		step := func(wantWrites ...string) {
			f.Helper()
			expect.Contains(f, "message", f.createWith(postWith(oauthConfig("right")), "Refused"), `400: [redacted] cannot create "a thing"`)
			expect.Equal(f, "did nothing", external.DidNothing(f.err), true)
			f.wantWrites(wantWrites...)
		}

		step("POST /login", "POST /things")
		step("POST /things")
		service.valid = "revoked"
		step("POST /things", "POST /login", "POST /things")
		time.Sleep(time.Hour)
		step("POST /login", "POST /things")
	})
}

// The example logs in, and the client ID is redacted like any other value of the Secret.
func TestOAuthExample(t *testing.T) {
	inBubble(t, &oauthService{}, ThingSpec{}, func(f *fixture) {
		f.options.URL += "/" // which must not lead to //login
		secret := f.secret("token")
		secret.Data = map[string][]byte{"client-id": []byte("my-client"), "client-secret": []byte("right")}
		f.must(f.client.Update(f.Context(), secret))

		message := f.createWith(func(ctx context.Context, s *external.Session) error {
			f.must(useClientCredentials(s))
			return s.Do(ctx, http.MethodPost, "/things", "my-client", nil)
		}, "Refused")

		f.wantWrites("POST /login", "POST /things")
		expect.Contains(f, "message", message, `400: [redacted] cannot create "[redacted]"`)
	})
}

// A unit test of Connect has no reconciler, so it builds the Session itself.
func TestOAuthWorksOnASessionThatATestHasBuilt(t *testing.T) {
	inBubble(t, &oauthService{}, ThingSpec{}, func(f *fixture) {
		session := &external.Session{URL: "https://provider.test", HTTP: &http.Client{Transport: f}}
		session.UseOAuth(oauthConfig("right"))

		expect.Contains(f, "error", post(f.Context(), session).Error(), "access-token-1 cannot create")
		f.wantWrites("POST /login", "POST /things")
	})
}

func TestConcurrentRequestsLogInOnce(t *testing.T) {
	service := &oauthService{}
	inBubble(t, service, ThingSpec{}, func(f *fixture) {
		f.options.Transport = &oneAtATime{next: f}
		f.createWith(func(ctx context.Context, s *external.Session) error {
			s.UseOAuth(oauthConfig("right"))
			var requests sync.WaitGroup
			for range 8 {
				requests.Go(func() { _ = post(ctx, s) }) // the provider refuses each
			}
			requests.Wait()
			return nil
		}, "Creating")

		expect.Equal(f, "logins", service.logins, 1)
	})
}

type oneAtATime struct {
	mu   sync.Mutex
	next http.RoundTripper
}

func (o *oneAtATime) RoundTrip(req *http.Request) (*http.Response, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.next.RoundTrip(req)
}

func TestRefusedLoginIsNotRepeatedAtOnce(t *testing.T) {
	inBubble(t, &oauthService{}, ThingSpec{}, func(f *fixture) {
		wrong := postWith(oauthConfig("wrong-secret"))
		for range 2 {
			expect.Contains(f, "message", f.createWith(wrong, "Refused"), "client_secret=[redacted]")
			f.wantWrites("POST /login", "POST /login") // package oauth2 tries two ways to send the secret
			f.createWith(wrong, "Refused")
			f.wantWrites()
			time.Sleep(30 * time.Second)
		}
	})
}

// A failed login has created nothing, and its 404 must not pass for a missing resource.
func TestFailedLoginSaysNothingAboutTheResource(t *testing.T) {
	for code, reason := range map[int]string{http.StatusNotFound: "Refused", http.StatusBadGateway: "Retrying"} {
		answering(t, code, nil, func(f *fixture) {
			expect.Contains(f, "message", f.createWith(postWith(oauthConfig("right")), reason), fmt.Sprint(code))
			expect.Equal(f, "looks like a missing resource", external.HasStatus(f.err, http.StatusNotFound), false)
			expect.Equal(f, "did nothing", external.DidNothing(f.err), true)
		})
	}
}

func TestOAuthTokenGoesOnlyToTheProvider(t *testing.T) {
	for url, want := range map[string]string{
		"https://provider.test/a":      "Bearer access-token-1",
		"https://files.test/a":         "",
		"https://provider.test:8443/a": "",
		"http://provider.test/a":       "",
	} {
		inBubble(t, &oauthService{}, ThingSpec{}, func(f *fixture) {
			got := "no request"
			f.options.AllowHTTP = true
			f.intercept = func(_ http.ResponseWriter, req *http.Request) bool {
				got = req.Header.Get("Authorization")
				return req.URL.Path == "/a"
			}

			f.createWith(func(_ context.Context, s *external.Session) error {
				s.UseOAuth(oauthConfig("right"))
				res, err := s.HTTP.Get(url)
				if err != nil {
					return err
				}
				return res.Body.Close()
			}, "Creating")

			expect.Equal(f, "Authorization for "+url, got, want)
		})
	}
}

// An author may fill in one Config for each account in turn.
func TestReusedConfigMixesNoAccounts(t *testing.T) {
	inBubble(t, &oauthService{}, ThingSpec{}, func(f *fixture) {
		var secrets []string
		f.intercept = func(_ http.ResponseWriter, req *http.Request) bool {
			if _, secret, isLogin := req.BasicAuth(); isLogin {
				secrets = append(secrets, secret)
			}
			return false
		}
		config := oauthConfig("right-a")
		f.createWith(postWith(config), "Refused")
		config.ClientSecret = "right-b"
		f.createWith(postWith(config), "Refused")

		time.Sleep(time.Hour)
		f.createWith(postWith(oauthConfig("right-a")), "Refused")

		expect.Equal(f, "secrets of the logins", secrets, []string{"right-a", "right-b", "right-a"})
	})
}
