// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package manager_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/go-logr/logr/funcr"
	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/manager/metrics/filters"
)

func TestMetricsFilterLogsWhyATokenWasRejected(t *testing.T) {
	account := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: unique("scraper")}}
	if err := live.Create(t.Context(), account); err != nil {
		t.Fatal(err)
	}
	request := &authenticationv1.TokenRequest{Spec: authenticationv1.TokenRequestSpec{Audiences: []string{"another-service"}}}
	if err := live.SubResource("token").Create(t.Context(), account, request); err != nil {
		t.Fatal(err)
	}

	httpClient, err := rest.HTTPClientFor(config)
	if err != nil {
		t.Fatal(err)
	}
	filter, err := filters.WithAuthenticationAndAuthorization(config, httpClient)
	if err != nil {
		t.Fatal(err)
	}
	var logged strings.Builder
	logger := funcr.New(func(_, line string) { logged.WriteString(line) }, funcr.Options{Verbosity: 100})
	handler, err := filter(logger, http.NotFoundHandler())
	if err != nil {
		t.Fatal(err)
	}

	scrape := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/metrics", nil)
	scrape.Header.Set("Authorization", "Bearer "+request.Status.Token)
	response := httptest.NewRecorder()
	handler.ServeHTTP(response, scrape)

	if response.Code != http.StatusUnauthorized || strings.Contains(response.Body.String(), "audience") {
		t.Errorf("got the response %d %q, want 401 without the reason", response.Code, response.Body)
	}
	if want := `token audiences [\"another-service\"] is invalid`; !strings.Contains(logged.String(), want) {
		t.Errorf("got the log %s, want one with %s", &logged, want)
	}
	for part := range strings.SplitSeq(request.Status.Token, ".") {
		if strings.Contains(logged.String(), part) {
			t.Errorf("got the log %s, want none of the token in it", &logged)
		}
	}
}
