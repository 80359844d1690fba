// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package filters

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/go-logr/logr"
	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/manager/metrics/server"
)

// How long responses of the API server are cached. A caller whose access was revoked keeps it for that time.
const (
	tokenTTL   = time.Minute
	allowedTTL = 5 * time.Minute
	deniedTTL  = 30 * time.Second
)

// WithAuthenticationAndAuthorization returns a filter that accepts a request if
// the API server knows its bearer token and allows the user to call the path
// with the method of the request, as a verb in lower case.
//
// Use it together with SecureServing, because tokens otherwise travel in clear
// text.
//
// A request without a valid token gets status 401, and one that is not allowed
// gets 403. If the API server does not respond within 10 s, the status is 500
// and the reason is logged. The program needs permission to create tokenreviews
// and subjectaccessreviews.
//
// At verbosity 4, the log has the API server's reason for each rejected token, but never the token.
func WithAuthenticationAndAuthorization(config *rest.Config, httpClient *http.Client) (server.Filter, error) {
	reviewer, err := newReviewer(config, httpClient)
	if err != nil {
		return nil, fmt.Errorf("metrics filter: %w", err)
	}
	g := &authorizer{
		reviewer: reviewer,
		users:    newAnswerCache(func(identity) time.Duration { return tokenTTL }),
		access: newAnswerCache(func(allowed bool) time.Duration {
			if allowed {
				return allowedTTL
			}
			return deniedTTL
		}),
	}
	return func(log logr.Logger, next http.Handler) (http.Handler, error) {
		return &filteredHandler{authorizer: g, log: log, next: next}, nil
	}, nil
}

// authorizer finds out who a caller is and what the caller can do. All paths of
// a server share one.
type authorizer struct {
	reviewer *reviewer
	users    *answerCache[identity] // by token
	access   *answerCache[bool]     // by user, verb and path
}

func (g *authorizer) identify(ctx context.Context, token string) (identity, error) {
	return g.users.get(ctx, sha256.Sum256([]byte(token)), func(ctx context.Context) (identity, error) {
		return g.reviewer.token(ctx, token)
	})
}

func (g *authorizer) allows(ctx context.Context, user *authenticationv1.UserInfo, verb, path string) (bool, error) {
	spec := authorizationv1.SubjectAccessReviewSpec{
		User: user.Username, UID: user.UID, Groups: user.Groups,
		NonResourceAttributes: &authorizationv1.NonResourceAttributes{Path: path, Verb: verb},
	}
	for key, values := range user.Extra {
		if spec.Extra == nil {
			spec.Extra = map[string]authorizationv1.ExtraValue{}
		}
		spec.Extra[key] = authorizationv1.ExtraValue(values)
	}
	question, err := json.Marshal(spec) // the order of map keys is always the same
	if err != nil {
		return false, err
	}
	return g.access.get(ctx, sha256.Sum256(question), func(ctx context.Context) (bool, error) {
		return g.reviewer.access(ctx, spec)
	})
}

type filteredHandler struct {
	*authorizer
	log  logr.Logger
	next http.Handler
}

func (h *filteredHandler) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	token, ok := bearerToken(req.Header)
	if !ok {
		http.Error(w, "Unauthorized", http.StatusUnauthorized)
		return
	}
	caller, err := h.identify(req.Context(), token)
	if err != nil {
		h.log.Error(err, "Authentication failed")
		http.Error(w, "Authentication failed", http.StatusInternalServerError)
		return
	}
	user := caller.user
	if user == nil {
		h.log.V(4).Info("Authentication failed: bad token", "reason", caller.reason)
		http.Error(w, "Unauthorized", http.StatusUnauthorized)
		return
	}
	verb, path := strings.ToLower(req.Method), req.URL.Path
	allowed, err := h.allows(req.Context(), user, verb, path)
	if err != nil {
		h.log.Error(err, "Authorization failed", "user", user.Username)
		http.Error(w, fmt.Sprintf("Authorization for user %s failed", user.Username), http.StatusInternalServerError)
		return
	}
	if !allowed {
		h.log.V(4).Info("Authorization denied", "user", user.Username, "verb", verb, "path", path)
		http.Error(w, fmt.Sprintf("Authorization denied for user %s", user.Username), http.StatusForbidden)
		return
	}
	req = req.Clone(req.Context())
	req.Header.Del("Authorization") // the handler does not need the token
	h.next.ServeHTTP(w, req)
}

// bearerToken returns the token of the Authorization header. ok is false if
// there are several headers or if the token is malformed.
func bearerToken(header http.Header) (token string, ok bool) {
	values := header.Values("Authorization")
	if len(values) != 1 {
		return "", false
	}
	scheme, token, _ := strings.Cut(strings.TrimSpace(values[0]), " ")
	token = strings.TrimSpace(token)
	if !strings.EqualFold(scheme, "Bearer") || token == "" {
		return "", false
	}
	for _, c := range []byte(token) {
		if c <= ' ' || c >= 0x7f {
			return "", false
		}
	}
	return token, true
}
