// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package healthz

import (
	"fmt"
	"maps"
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/internal/testcontract"
)

// Checker returns nil if something is healthy. It is called for each probe, by
// several goroutines at the same time, and should return when the request's
// context ends. Its error is logged only at verbosity 1, and never sent in a
// response.
type Checker func(req *http.Request) error

// Ping is a check that always succeeds.
var Ping Checker = func(*http.Request) error { return nil }

// withheld replaces the error in responses, because anyone who can reach the
// port can read them.
const withheld = "reason withheld"

// Handler serves the result of all checks at "/" and the result of one check at
// "/NAME". If it is not served at the root, use http.StripPrefix.
//
// The response for all checks is 200 "ok", or 500 with a line for each check.
// With the query parameter "verbose" the lines are always included.
// "exclude=NAME" skips a check and can be repeated. If there are no checks,
// there is one named "ping" that always succeeds.
type Handler struct {
	// Checks are the checks by name. Do not change them while the handler is
	// used.
	Checks map[string]Checker
}

// ServeHTTP implements http.Handler.
func (h *Handler) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	checks := h.Checks
	if len(checks) == 0 {
		checks = map[string]Checker{"ping": Ping}
	}
	name := strings.TrimPrefix(path.Clean("/"+req.URL.Path), "/")
	if name == "" {
		serveSum(w, req, checks)
		return
	}
	check, known := checks[name]
	if !known {
		http.NotFound(w, req)
		return
	}
	CheckHandler{Checker: check}.ServeHTTP(w, req)
}

func serveSum(w http.ResponseWriter, req *http.Request, checks map[string]Checker) {
	query := req.URL.Query()
	excluded := map[string]bool{}
	for _, names := range query["exclude"] {
		if _, known := checks[names]; known {
			excluded[names] = true
			continue
		}
		for name := range strings.SplitSeq(names, ",") {
			excluded[name] = true
		}
	}
	delete(excluded, "")

	logger := log.FromContext(req.Context()).WithName("healthz")
	var lines strings.Builder
	var failed []string
	for _, name := range slices.Sorted(maps.Keys(checks)) {
		if excluded[name] {
			delete(excluded, name)
			fmt.Fprintf(&lines, "[+]%s excluded: ok\n", name)
		} else if err := checks[name](req); err != nil {
			logger.V(1).Info(testcontract.HealthCheckFailed, "checker", name, "error", fmt.Sprint(err))
			failed = append(failed, name)
			fmt.Fprintf(&lines, "[-]%s failed: %s\n", name, withheld)
		} else {
			fmt.Fprintf(&lines, "[+]%s ok\n", name)
		}
	}
	if len(excluded) > 0 {
		fmt.Fprintf(&lines, "warn: some health checks cannot be excluded: no matches for %s\n", quoted(slices.Sorted(maps.Keys(excluded))))
	}

	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	switch {
	case len(failed) > 0:
		logger.Info(testcontract.HealthCheckFailed, "failed", failed)
		w.WriteHeader(http.StatusInternalServerError)
		fmt.Fprint(w, lines.String(), "healthz check failed\n")
	case query.Has("verbose"):
		fmt.Fprint(w, lines.String(), "healthz check passed\n")
	default:
		fmt.Fprint(w, "ok")
	}
}

// CheckHandler serves one check at any path: 200 "ok", or 500 without the
// reason.
type CheckHandler struct {
	// Checker is the check. Required.
	Checker
}

// ServeHTTP implements http.Handler.
func (h CheckHandler) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	if err := h.Checker(req); err != nil {
		logger := log.FromContext(req.Context()).WithName("healthz")
		logger.V(1).Info(testcontract.HealthCheckFailed, "path", req.URL.Path, "error", fmt.Sprint(err))
		http.Error(w, "internal server error: "+withheld, http.StatusInternalServerError)
		return
	}
	fmt.Fprint(w, "ok")
}

// quoted formats names like the probes of Kubernetes' components do.
func quoted(names []string) string {
	q := make([]string, len(names))
	for i, name := range names {
		q[i] = fmt.Sprintf("%q", name)
	}
	return strings.Join(q, ",")
}
