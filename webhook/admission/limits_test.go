// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// An object that is too large or too deep must get a proper denial, with HTTP status 200 and the
// request's UID. Anything else is a failed call, which admits the object under failurePolicy
// Ignore.

// jsonList returns a list with n copies of item.
func jsonList(item string, n int) string { return "[" + strings.Repeat(item+",", n-1) + item + "]" }

// nestedJSON wraps value in an even number of levels, which are alternately objects and lists.
func nestedJSON(levels int, value string) string {
	return strings.Repeat(`{"a":[`, levels/2) + value + strings.Repeat("]}", levels/2)
}

// allowAllWebhook returns a webhook from which any denial must be due to a limit.
func allowAllWebhook() *admission.Webhook {
	return &admission.Webhook{Handler: admission.HandlerFunc(allow)}
}

// expectDenial checks that response denies the request with the UID "u".
func expectDenial(t *testing.T, response *admissionv1.AdmissionResponse, wantCode int32, wantMessage string) {
	t.Helper()
	expect.Equal(t, "allowed", response.Allowed, false)
	expect.Equal(t, "UID", response.UID, "u")
	expect.Equal(t, "code", response.Result.Code, wantCode)
	expect.Contains(t, "message", response.Result.Message, wantMessage)
}

// The limits apply to both the new and the old object, and the denial says which exceeds them.
func TestLimits(t *testing.T) {
	tests := map[string]struct {
		object, oldObject runtime.RawExtension
		wantMessage       string
	}{
		"object too deep": {
			object:      raw(nestedJSON(4000, "1")),
			wantMessage: "the object has more than 256 levels",
		},
		"old object too deep": {
			object:      raw("{}"),
			oldObject:   raw(nestedJSON(4000, "1")),
			wantMessage: "to change or delete the stored object, first exclude",
		},
		"old object with too many items": {
			oldObject:   raw(jsonList("{}", 200_001)),
			wantMessage: "the old object has more than 200000 objects in lists",
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			request := admissionv1.AdmissionRequest{UID: "u", Object: tc.object, OldObject: tc.oldObject}

			response := ask(t, allowAllWebhook(), request)

			expectDenial(t, response, http.StatusRequestEntityTooLarge, tc.wantMessage)
		})
	}

	t.Run("exactly at the limit", func(t *testing.T) {
		deepest := raw(nestedJSON(256, "1"))

		response := ask(t, allowAllWebhook(), admissionv1.AdmissionRequest{Object: deepest, OldObject: deepest})

		expect.Equal(t, "allowed", response.Allowed, true)
	})
}

// An ordinary user can make an API server send a review that cannot even be decoded.
func TestUnreadableReviewsAreDenied(t *testing.T) {
	const reviewFormat = `{"kind":"AdmissionReview","apiVersion":%q,"request":{"uid":"u","object":%s}}`
	const advice = "; make the object smaller, or exclude it with the webhook's namespaceSelector or objectSelector"
	tests := map[string]struct {
		apiVersion, object string
		wantCode           int32
		wantMessage        string
	}{
		"over 7 MiB": {
			apiVersion:  "admission.k8s.io/v1",
			object:      `"` + strings.Repeat(`\u003c`, 1_300_000) + `"`, // each "<" takes six bytes
			wantCode:    http.StatusRequestEntityTooLarge,
			wantMessage: "larger than 7340032 bytes",
		},
		"too deep for the JSON decoder": {
			apiVersion:  "admission.k8s.io/v1beta1",
			object:      nestedJSON(10_000, "1"),
			wantCode:    http.StatusBadRequest,
			wantMessage: "max depth",
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			body := strings.NewReader(fmt.Sprintf(reviewFormat, tc.apiVersion, tc.object))
			request := httptest.NewRequest(http.MethodPost, "/", body)
			request.Header.Set("Content-Type", "application/json")
			recorder := httptest.NewRecorder()

			allowAllWebhook().ServeHTTP(recorder, request)

			expect.Equal(t, "HTTP status", recorder.Code, http.StatusOK)
			expect.Contains(t, "apiVersion of the response", recorder.Body.String(), strconv.Quote(tc.apiVersion))
			response := answerIn(t, recorder)
			expectDenial(t, response, tc.wantCode, tc.wantMessage)
			if !strings.HasSuffix(response.Result.Message, advice) {
				t.Errorf("got message %q, want it to end with %q", response.Result.Message, advice)
			}
			// A caller that is still sending would see a broken connection instead of the denial.
			expect.Equal(t, "unread bytes of the request", body.Len(), 0)
		})
	}
}

// The limits leave room for the largest objects that etcd stores, even if their items are small.
func TestStorableObjectsPass(t *testing.T) {
	const etcdLimit = 1536 * 1024 // 1.5 MiB
	for _, item := range []string{"443", `"10.0.0.1"`, `{"x":1}`, `{"x":1,"y":2}`, "[1700000000,2.5]"} {
		var request admission.Request
		request.Object = raw(jsonList(item, etcdLimit/len(item+",")))

		response := allowAllWebhook().Handle(t.Context(), request)

		if !response.Allowed {
			t.Errorf("a list of %s was denied with %q, want it allowed", item, response.Result.Message)
		}
	}
}

// API servers send the UID first. Without it, a truncated review can only get an HTTP error.
func TestDamagedReviewIsDeniedOnlyIfItBeginsWithItsUID(t *testing.T) {
	tests := map[string]struct {
		body       string
		wantStatus int
	}{
		"UID first":           {body: `{"request":{"uid":"u",`, wantStatus: http.StatusOK},
		"another field first": {body: `{"request":{"name":"u",`, wantStatus: http.StatusBadRequest},
		"request is a list":   {body: `{"request":["uid","u",`, wantStatus: http.StatusBadRequest},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			recorder := post(allowAllWebhook(), []byte(tc.body))

			response := answerIn(t, recorder)
			expect.Equal(t, "HTTP status", recorder.Code, tc.wantStatus)
			expect.Equal(t, "allowed", response.Allowed, false)
			if strings.Contains(response.Result.Message, "smaller") {
				t.Errorf("got message %q, want one that does not blame the size", response.Result.Message)
			}
		})
	}
}
