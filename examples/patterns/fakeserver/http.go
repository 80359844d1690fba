// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fakeserver

import (
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/examples/patterns"
)

var errNotFound = errors.New("not found")

// ServeHTTP answers a patterns.ServerClient, so that an operator in another process can use the
// fake. The request's host says which Instance is meant.
func (s Server) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	account, err := s.handle(req)

	switch _, reason, _ := keep.StateOf(err); {
	case err == nil:
		_ = json.NewEncoder(w).Encode(account) // it fails only if the client has gone
	case errors.Is(err, errNotFound):
		http.NotFound(w, req)
	case reason == "Refused":
		http.Error(w, err.Error(), http.StatusUnauthorized)
	default:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
}

// handle calls the method that req asks for. Only a lookup returns an account.
func (s Server) handle(req *http.Request) (*patterns.ServerAccount, error) {
	ctx, login := req.Context(), patterns.Login{Host: req.Host}
	login.User, login.Password, _ = req.BasicAuth()
	name := strings.TrimPrefix(req.URL.Path, "/accounts/")

	switch {
	case req.URL.Path == "/login":
		accepted, err := s.Accepts(ctx, login)
		if err == nil && !accepted {
			return nil, errWrongPassword
		}
		return nil, err
	case req.Method == http.MethodGet:
		account, err := s.Find(ctx, login, name)
		if err == nil && account == nil {
			return nil, errNotFound
		}
		return account, err
	case req.Method == http.MethodDelete:
		return nil, s.Drop(ctx, login, name)
	}

	var account patterns.ServerAccount
	if err := json.NewDecoder(req.Body).Decode(&account); err != nil {
		return nil, err
	}
	if req.Method == http.MethodPost {
		return nil, s.Create(ctx, login, account)
	}
	return nil, s.Update(ctx, login, account)
}
