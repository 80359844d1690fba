// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package review_test

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/go-logr/logr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/webhook/review"
)

// Check and Send are deprecated, but must keep working for existing callers.

func TestCheck(t *testing.T) {
	t.Run("a review without a type gets the first version", func(t *testing.T) {
		var typeMeta metav1.TypeMeta

		err := review.Check(&typeMeta, "example.com", "Review", "v2", "v1")

		expect.ErrorIs(t, "Check", err, nil)
		expect.Equal(t, "type", typeMeta, metav1.TypeMeta{APIVersion: "example.com/v2", Kind: "Review"})
	})

	t.Run("an unsupported version is refused", func(t *testing.T) {
		typeMeta := metav1.TypeMeta{APIVersion: "example.com/v2", Kind: "Review"}

		err := review.Check(&typeMeta, "example.com", "Review", "v1")

		var refusal *review.Refusal
		if !errors.As(err, &refusal) {
			t.Fatalf("got error %v, want a *Refusal", err)
		}
		expect.Equal(t, "code", refusal.Code, http.StatusBadRequest)
	})
}

// closedConnection is a ResponseWriter whose writes fail.
type closedConnection struct{ http.ResponseWriter }

func (closedConnection) Write([]byte) (int, error) { return 0, io.ErrClosedPipe }

func TestSend(t *testing.T) {
	const body = "{ }" // encoding it again would remove the space

	t.Run("the body is sent unchanged", func(t *testing.T) {
		recorder := httptest.NewRecorder()

		sent := review.Send(recorder, logr.Discard(), http.StatusAccepted, []byte(body))

		expect.Equal(t, "result of Send", sent, true)
		expect.Equal(t, "status", recorder.Code, http.StatusAccepted)
		expect.Equal(t, "body", recorder.Body.String(), body)
		expect.Equal(t, "Content-Type", recorder.Header().Get("Content-Type"), "application/json")
	})

	t.Run("a failed write is reported", func(t *testing.T) {
		writer := closedConnection{httptest.NewRecorder()}

		sent := review.Send(writer, logr.Discard(), http.StatusOK, []byte(body))

		expect.Equal(t, "result of Send", sent, false)
	})
}
