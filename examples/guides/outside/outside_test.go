// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package outside

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

// A redirect that turns a write into a GET is an error. One that keeps the method is followed.
func TestRedirectedWriteIsNoSuccess(t *testing.T) {
	tests := map[string]struct {
		method           string
		redirect, answer int
		wantError        bool
	}{
		"PUT becomes GET":     {method: http.MethodPut, redirect: 301, answer: 200, wantError: true},
		"DELETE becomes GET":  {method: http.MethodDelete, redirect: 302, answer: 404, wantError: true},
		"PUT stays PUT":       {method: http.MethodPut, redirect: 308, answer: 200},
		"DELETE stays DELETE": {method: http.MethodDelete, redirect: 307, answer: 404},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			mux := http.NewServeMux()
			mux.Handle("/queue", http.RedirectHandler("/moved", test.redirect))
			mux.HandleFunc("/moved", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(test.answer) })
			server := httptest.NewServer(mux)
			defer server.Close()

			err := send(t.Context(), test.method, server.URL+"/queue")

			if (err != nil) != test.wantError {
				t.Errorf("got %v, want an error: %t", err, test.wantError)
			}
		})
	}
}

// fakeTransport answers with status 200. Like most fakes, it leaves Response.Request nil.
type fakeTransport struct{}

func (fakeTransport) RoundTrip(*http.Request) (*http.Response, error) {
	return httptest.NewRecorder().Result(), nil
}

func TestSendWorksWithAFakeTransport(t *testing.T) {
	original := http.DefaultClient.Transport
	http.DefaultClient.Transport = fakeTransport{}
	t.Cleanup(func() { http.DefaultClient.Transport = original })

	if err := send(t.Context(), http.MethodPut, "http://queues.test/queue"); err != nil {
		t.Errorf("got %v, want no error", err)
	}
}
