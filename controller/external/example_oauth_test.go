// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package external_test

import (
	"cmp"
	"context"
	"net/url"

	"golang.org/x/oauth2/clientcredentials"

	"github.com/wherry-dev/wherry/controller/external"
)

// useClientCredentials makes the session log in with two values from the object's Secret.
func useClientCredentials(session *external.Session) error {
	id, idErr := session.Value("client-id")
	secret, secretErr := session.Value("client-secret")
	login, urlErr := url.JoinPath(session.URL, "login")
	if err := cmp.Or(idErr, secretErr, urlErr); err != nil {
		return err
	}
	session.UseOAuth(&clientcredentials.Config{ClientID: id, ClientSecret: secret, TokenURL: login})
	return nil
}

func ExampleSession_UseOAuth() {
	reconciler := dnsReconciler()
	reconciler.Connect = func(_ context.Context, thing *Thing, session *external.Session) (external.Client[*Record], error) {
		return dnsClient{session, "/zones/" + thing.Spec.Scope + "/records"}, useClientCredentials(session)
	}
}
