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

	"github.com/wherry-dev/wherry/webhook/review"
)

func TestCheck(t *testing.T) {
	var r metav1.TypeMeta
	if err := review.Check(&r, "g", "Review", "v2", "v1"); err != nil || r.APIVersion != "g/v2" || r.Kind != "Review" {
		t.Errorf("a review without a kind: %+v, %v", r, err)
	}
	var refusal *review.Refusal
	if err := review.Check(&r, "g", "Review", "v1"); !errors.As(err, &refusal) || refusal.Code != http.StatusBadRequest {
		t.Errorf("a review of another version: %v", err)
	}
}

type closedConnection struct{ http.ResponseWriter }

func (closedConnection) Write([]byte) (int, error) { return 0, io.ErrClosedPipe }

func TestSend(t *testing.T) {
	w := httptest.NewRecorder()
	taken := review.Send(w, logr.Discard(), http.StatusAccepted, []byte("{ }"))
	if !taken || w.Code != http.StatusAccepted || w.Body.String() != "{ }" || w.Header().Get("Content-Type") != "application/json" {
		t.Errorf("taken %t, response %+v", taken, w)
	}
	if review.Send(closedConnection{httptest.NewRecorder()}, logr.Discard(), http.StatusOK, []byte("{}")) {
		t.Error("a closed connection took the response")
	}
}
