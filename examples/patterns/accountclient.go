// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"

	"github.com/wherry-dev/wherry/controller/keep"
)

var (
	errNoSuchAccount = errors.New("the account does not exist")
	errLoginRefused  = keep.Stalled("Refused", "the server refuses the password")
)

// ServerClient implements Server. Its HTTP API is made up: replace the requests with calls to your
// server's driver, and use TLS if others can read the cluster's traffic.
type ServerClient struct{ http *http.Client }

// NewServerClient returns a client for the servers of all Instances. If fakeAddress is set, as in
// tests, all connections go there instead. The requests still name the Instance's host.
func NewServerClient(fakeAddress string) ServerClient {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, cmp.Or(fakeAddress, address))
	}

	// An idle connection would outlive its Instance.
	transport := &http.Transport{DialContext: dial, DisableKeepAlives: true}
	return ServerClient{http: &http.Client{Transport: transport}}
}

// Find returns an account, or nil if it does not exist.
func (c ServerClient) Find(ctx context.Context, login Login, name string) (*ServerAccount, error) {
	body, err := c.send(ctx, login, http.MethodGet, "/accounts/"+name, nil)
	if errors.Is(err, errNoSuchAccount) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	var account ServerAccount
	if err := json.Unmarshal(body, &account); err != nil {
		return nil, err
	}
	return &account, nil
}

// Create adds an account.
func (c ServerClient) Create(ctx context.Context, login Login, account ServerAccount) error {
	_, err := c.send(ctx, login, http.MethodPost, "/accounts/"+account.Name, &account)
	return err
}

// Update changes an account, including its password.
func (c ServerClient) Update(ctx context.Context, login Login, account ServerAccount) error {
	_, err := c.send(ctx, login, http.MethodPut, "/accounts/"+account.Name, &account)
	return err
}

// Drop removes an account if it exists.
func (c ServerClient) Drop(ctx context.Context, login Login, name string) error {
	_, err := c.send(ctx, login, http.MethodDelete, "/accounts/"+name, nil)
	return err
}

// Accepts reports whether a login succeeds.
func (c ServerClient) Accepts(ctx context.Context, login Login) (bool, error) {
	_, err := c.send(ctx, login, http.MethodGet, "/login", nil)
	if errors.Is(err, errLoginRefused) {
		return false, nil
	}
	return err == nil, err
}

// send makes one request, and returns the body of its response. account may be nil.
func (c ServerClient) send(
	ctx context.Context, login Login, method, path string, account *ServerAccount,
) ([]byte, error) {
	var content bytes.Buffer
	if account != nil {
		if err := json.NewEncoder(&content).Encode(account); err != nil {
			return nil, err
		}
	}
	target := url.URL{Scheme: "http", Host: login.Host, Path: path}
	req, err := http.NewRequestWithContext(ctx, method, target.String(), &content)
	if err != nil {
		return nil, err
	}
	req.SetBasicAuth(login.User, login.Password)

	res, err := c.http.Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = res.Body.Close() }()

	switch res.StatusCode {
	case http.StatusOK:
		return io.ReadAll(io.LimitReader(res.Body, 1<<20))
	case http.StatusNotFound:
		return nil, errNoSuchAccount
	case http.StatusUnauthorized:
		return nil, errLoginRefused
	}
	return nil, fmt.Errorf("%s %s: %s", method, &target, res.Status)
}
