// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/go-logr/logr/funcr"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/metrics/filters"
)

// When the metrics filter rejects a token, the reason belongs in the log, but not in the response.
// The token itself must not be logged at any verbosity.
func TestMetricsFilterLogsWhyATokenWasRejected(t *testing.T) {
	const wrongAudience = "another-service"
	token := createServiceAccountToken(t, unique("scraper"), wrongAudience)

	httpClient, err := rest.HTTPClientFor(config)
	must(t, err)
	filter, err := filters.WithAuthenticationAndAuthorization(config, httpClient)
	must(t, err)
	var logged strings.Builder
	logger := funcr.New(func(_, line string) { logged.WriteString(line) }, funcr.Options{Verbosity: 100})
	handler, err := filter(logger, http.NotFoundHandler())
	must(t, err)

	scrape := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/metrics", nil)
	scrape.Header.Set("Authorization", "Bearer "+token)
	response := httptest.NewRecorder()
	handler.ServeHTTP(response, scrape)

	expect.Equal(t, "status code", response.Code, http.StatusUnauthorized)
	if strings.Contains(response.Body.String(), "audience") {
		t.Errorf("got the response %q, want one without the reason", response.Body)
	}
	expect.Contains(t, "the log", logged.String(), `token audiences [\"another-service\"] is invalid`)
	for part := range strings.SplitSeq(token, ".") { // the header, payload and signature of the JWT
		if strings.Contains(logged.String(), part) {
			t.Errorf("got the log %s, want none of the token in it", &logged)
		}
	}
}
