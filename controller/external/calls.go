// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package external

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client/apiutil"
)

// A digest identifies credentials without keeping them in memory.
type digest [sha256.Size]byte

// maxMessage is how many characters of a call's error are reported.
const maxMessage = 400

// A caller makes the calls to the provider of one reconcile.
type caller[R Resource] struct {
	options *Options
	key     string
	scope   string
	secret  *corev1.Secret // nil if the kind has none; otherwise it is read before the first call

	// purpose tells the kinds apart, because each may use another part of the same Secret.
	purpose string

	// connect calls the Reconciler's Connect, and stop cancels the context that it passes.
	connect func(*Session) (Client[R], error)
	stop    context.CancelFunc

	session    Session
	transport  *transport // nil until the first call
	client     Client[R]
	connectErr error
}

// open connects on the first call. A reconcile that needs no call, such as the deletion of an object
// that retains its resource, therefore works without credentials.
func (c *caller[R]) open() error {
	if c.transport != nil {
		return c.connectErr
	}

	// A provider limits the rate for each token. Without one, the scope may name a role.
	login := sha256.Sum256([]byte(c.scope))
	if c.secret != nil {
		login = sha256.Sum256(fmt.Appendf(nil, "%q", c.secret.Data)) // fmt sorts the keys
	}
	c.transport = &transport{options: c.options, login: login, hidden: &c.session.hidden}
	c.session.URL, c.session.Secret, c.session.Header = c.options.URL, c.secret, http.Header{}
	c.session.HTTP = &http.Client{Transport: c.transport, Timeout: c.options.Timeout}

	// Connect's context has no deadline, because an SDK may keep it to refresh a token later.
	timer := time.AfterFunc(c.options.Timeout, c.stop)
	client, err := c.connect(&c.session)
	isInTime := timer.Stop()
	switch {
	case !isInTime:
		err = fmt.Errorf("connecting to the provider took more than %s", c.options.Timeout)
	case err == nil && apiutil.IsNil(client):
		err = errors.New("the operator's Connect has returned neither a client nor an error")
	}

	c.client, c.connectErr = client, c.explain(err)
	return c.connectErr
}

// call runs one method of the Client.
func (c *caller[R]) call(ctx context.Context, method func(context.Context) error) error {
	if err := c.open(); err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, c.options.Timeout)
	defer cancel()
	return c.explain(method(ctx))
}

// explain ends a call. It classifies err, which may be nil, and removes the secrets from its text.
func (c *caller[R]) explain(err error) error {
	sent := c.transport.takeTraffic()
	if err == nil {
		return nil
	}

	// Shorten the text only afterwards, or half of a token could remain.
	c.session.hidden.addSecret(c.secret)
	text := c.session.hidden.clean(err.Error())
	return c.options.classify(err, sent, fmt.Sprintf("%.*s", maxMessage, text))
}

// find returns the resources that have exactly the object's key.
func (c *caller[R]) find(ctx context.Context) ([]*R, error) {
	var candidates []R
	err := c.call(ctx, func(ctx context.Context) (err error) {
		candidates, err = c.client.Find(ctx, c.key)
		return err
	})
	if err != nil {
		return nil, err
	}

	var matches []*R
	for _, candidate := range candidates {
		if apiutil.IsNil(candidate) || candidate.identity().Key != c.key {
			continue
		}
		id := candidate.identity().ID
		if strings.Trim(id, "./") == "" { // a DELETE would go to the whole collection
			return nil, errors.New("the provider has returned a resource without an ID")
		}

		// A resource can appear on two pages if the list changes in between.
		if !slices.ContainsFunc(matches, func(match *R) bool { return idOf(match) == id }) {
			matches = append(matches, &candidate)
		}
	}
	return matches, nil
}

func idOf[R Resource](resource *R) string { return (*resource).identity().ID }

func (c *caller[R]) create(ctx context.Context, desired R) error {
	return c.call(ctx, func(ctx context.Context) error { return c.client.Create(ctx, desired) })
}

func (c *caller[R]) update(ctx context.Context, current, desired R) error {
	return c.call(ctx, func(ctx context.Context) error { return c.client.Update(ctx, current, desired) })
}

func (c *caller[R]) delete(ctx context.Context, current R) error {
	return c.call(ctx, func(ctx context.Context) error { return c.client.Delete(ctx, current) })
}

// place says where find looks. Its hash is stored in objects, so the format must not change.
func (c *caller[R]) place(ctx context.Context) (string, error) {
	account, err := c.account(ctx)
	if err != nil {
		return "", fmt.Errorf("look up the account: %w", err)
	}

	if c.scope != "" {
		account += " " + c.scope
	}
	return strings.TrimSuffix(c.options.URL, "/") + " " + account + " " + c.key, nil
}

// account returns the ID of the account, and asks the provider only if it is not cached.
func (c *caller[R]) account(ctx context.Context) (id string, err error) {
	if err := c.open(); err != nil {
		return "", err
	}
	cacheKey := digest(sha256.Sum256(fmt.Appendf(nil, "%x %q %q", c.transport.login, c.purpose, c.scope)))
	if id, isKnown := c.options.accounts.Get(cacheKey); isKnown {
		return id.(string), nil
	}

	err = c.call(ctx, func(ctx context.Context) (err error) {
		id, err = c.client.Account(ctx)
		return err
	})
	if err != nil {
		return "", err
	}
	if id == "" {
		return "", errors.New("the provider has returned an account without an ID")
	}

	c.options.accounts.Add(cacheKey, id)
	return id, nil
}
