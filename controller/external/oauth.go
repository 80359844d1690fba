// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package external

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
)

// UseOAuth makes HTTP and Do log in with OAuth client credentials. Call it in Connect. The token is
// added only to requests for the host of URL, and only if they have no Authorization header. If
// Options.URL is empty because an SDK knows the address, set the Session's URL first.
//
// All reconciles with an equal config share one token until it expires. If the provider answers 401
// to a shared token, the request is sent once more with a new one. A refused login makes the object
// Stalled, and is not repeated for 30 seconds.
func (s *Session) UseOAuth(config *clientcredentials.Config) {
	if s.transport == nil {
		s.addTransport()
	}

	s.Redact(config.ClientSecret)
	login := &oauthLogin{transport: s.transport, url: s.URL, config: &clientcredentials.Config{
		ClientID: config.ClientID, ClientSecret: config.ClientSecret, TokenURL: config.TokenURL, AuthStyle: config.AuthStyle,
		Scopes: slices.Clone(config.Scopes), EndpointParams: config.EndpointParams.Clone(),
	}}
	login.grant = s.transport.options.grantFor(login.config)
	s.transport.authorize = login.send
}

// addTransport completes a Session that a test of Connect has built by hand.
func (s *Session) addTransport() {
	own := *cmp.Or(s.HTTP, http.DefaultClient)
	options := &Options{Transport: own.Transport}
	_ = options.complete() // it rejects only negative values

	s.transport = &transport{options: options, hidden: &s.hidden}
	own.Transport = s.transport
	s.HTTP = &own
}

// refusalMemory is how long a refused login is not repeated, because providers lock accounts.
const refusalMemory = 30 * time.Second

// errNoLogin marks a request that was not carried out, because the login before it has failed.
var errNoLogin = errors.New("log in with OAuth")

// A grant is what all reconciles with the same client credentials share. It does not hold those.
type grant struct {
	turn      chan struct{} // guards the other fields; unlike a mutex, it lets a request give up
	token     *oauth2.Token
	refusal   error // of the latest login that was refused
	refusedAt time.Time
}

func (o *Options) grantFor(c *clientcredentials.Config) *grant {
	key := digest(sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q %q", c.TokenURL, c.ClientID, c.ClientSecret, c.Scopes, c.EndpointParams)))
	o.mu.Lock()
	defer o.mu.Unlock()
	if shared, ok := o.grants.Get(key); ok {
		return shared.(*grant)
	}

	fresh := &grant{turn: make(chan struct{}, 1)}
	o.grants.Add(key, fresh)
	return fresh
}

// An oauthLogin adds the token to the requests of one reconcile.
type oauthLogin struct {
	transport *transport
	url       string // of the provider
	config    *clientcredentials.Config
	grant     *grant
}

// send sends req, with the token if it goes to the provider.
func (l *oauthLogin) send(req *http.Request) (*http.Response, error) {
	provider, err := parseProviderURL(l.url)
	if err != nil {
		closeBody(req)
		return nil, fmt.Errorf("%w: %w", errNotSent, err)
	}
	if !isSameOrigin(req.URL, provider) || req.Header.Get("Authorization") != "" {
		return l.transport.send(req)
	}

	res, shared, err := l.sendWithToken(req, nil)
	if err != nil || res.StatusCode != http.StatusUnauthorized || shared == nil {
		return res, err
	}

	// The shared token may have been revoked.
	again, canRepeat := rewound(req)
	if !canRepeat {
		l.discard(req.Context(), shared)
		return res, nil
	}
	_ = res.Body.Close()
	res, _, err = l.sendWithToken(again, shared)
	return res, err
}

func isSameOrigin(a, b *url.URL) bool {
	return a.Scheme == b.Scheme && strings.EqualFold(a.Host, b.Host)
}

// rewound returns a copy of req whose body can be read again, if that is possible.
func rewound(req *http.Request) (again *http.Request, ok bool) {
	if req.GetBody == nil {
		return req, req.Body == nil || req.Body == http.NoBody
	}
	body, err := req.GetBody()
	again = req.Clone(req.Context())
	again.Body = body
	return again, err == nil
}

// sendWithToken sends req with any token but revoked. It also returns the token if that comes from an
// earlier login.
func (l *oauthLogin) sendWithToken(req *http.Request, revoked *oauth2.Token) (res *http.Response, shared *oauth2.Token, err error) {
	token, isNew, err := l.token(req.Context(), revoked)
	if err != nil {
		closeBody(req)
		return nil, nil, fmt.Errorf("%w: %w", errNoLogin, err)
	}
	if !isNew {
		shared = token
	}

	req = req.Clone(req.Context())
	token.SetAuthHeader(req)
	res, err = l.transport.send(req)
	return res, shared, err
}

// discard replaces a revoked token for the sake of later requests, which report it if that fails.
func (l *oauthLogin) discard(ctx context.Context, revoked *oauth2.Token) {
	_, _, _ = l.token(ctx, revoked)
}

// token returns the shared token, and logs in first if that is missing, expired or revoked.
func (l *oauthLogin) token(ctx context.Context, revoked *oauth2.Token) (_ *oauth2.Token, isNew bool, err error) {
	g := l.grant
	select {
	case g.turn <- struct{}{}:
		defer func() { <-g.turn }()
	case <-ctx.Done():
		return nil, false, ctx.Err()
	}

	switch {
	case g.token.Valid() && g.token != revoked:
		return g.token, false, nil
	case time.Since(g.refusedAt) < refusalMemory:
		return nil, false, g.refusal
	}

	// A login has the safeguards of any request, but does not count as a step of a creation.
	uncounted := &transport{options: l.transport.options, login: l.transport.login, hidden: l.transport.hidden}
	g.token, err = l.config.Token(context.WithValue(ctx, oauth2.HTTPClient, &http.Client{Transport: uncounted}))
	answer, isAnswer := errors.AsType[*oauth2.RetrieveError](err)
	if !isAnswer {
		return g.token, true, err
	}

	status := &StatusError{Code: answer.Response.StatusCode, Body: string(answer.Body), RetryAfter: pauseIn(answer.Response)}
	if status.Code == http.StatusTooManyRequests || status.Code >= http.StatusInternalServerError {
		return nil, false, status
	}

	// Keep only the text, because a login's 404 would otherwise pass for a missing resource.
	g.refusal, g.refusedAt = fmt.Errorf("%w: %s", errNotSent, l.transport.hidden.clean(status.Error())), time.Now()
	return nil, false, g.refusal
}
