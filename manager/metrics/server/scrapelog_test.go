// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package server

import (
	"io"
	stdlog "log"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/go-logr/logr/funcr"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/manager/metrics"
)

// registerDuplicates adds a collector that repeats one series many times, until the test ends.
func registerDuplicates(t *testing.T) {
	desc := prometheus.NewDesc("repeated", "A series that is collected many times.", nil, nil)
	collector := prometheus.CollectorFunc(func(out chan<- prometheus.Metric) {
		for range 500 {
			out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, 1)
		}
	})
	metrics.Registry.MustRegister(collector)
	t.Cleanup(func() { metrics.Registry.Unregister(collector) })
}

// A failed scrape leaves one short line, unless the program handles such errors in its own way.
func TestFailedScrapeIsLogged(t *testing.T) {
	const maxLine = 1200 // the reason, its escapes, and the message
	registerDuplicates(t)
	tests := map[string]struct {
		opts                  promhttp.HandlerOpts
		wantStatus, wantLines int
	}{
		"by default":      {wantStatus: http.StatusInternalServerError, wantLines: 1},
		"ContinueOnError": {opts: promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError}, wantStatus: http.StatusOK},
		"own ErrorLog": {
			opts:       promhttp.HandlerOpts{ErrorLog: stdlog.New(io.Discard, "", 0)},
			wantStatus: http.StatusInternalServerError,
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			var lines []string
			s := &server{handlers: map[string]http.Handler{}}
			s.log = funcr.New(func(_, line string) { lines = append(lines, line) }, funcr.Options{})
			s.options.HandlerOpts = append(s.options.HandlerOpts, func(o *promhttp.HandlerOpts) { *o = tc.opts })
			mux, err := s.mux()
			if err != nil {
				t.Fatal(err)
			}
			response := httptest.NewRecorder()

			mux.ServeHTTP(response, httptest.NewRequest(http.MethodGet, metricsPath, nil))

			expect.Equal(t, "status", response.Code, tc.wantStatus)
			expect.Equal(t, "log lines", len(lines), tc.wantLines)
			for _, line := range lines {
				expect.Contains(t, "log line", line, "was collected before")
				if len(line) > maxLine {
					t.Errorf("the line has %d bytes, want at most %d", len(line), maxLine)
				}
			}
		})
	}
}
