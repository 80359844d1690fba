// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/cluster"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

var errForbidden = servertest.Failure(
	http.StatusForbidden, metav1.StatusReasonForbidden, "not allowed")

// serverWithPods returns an API server in memory, and a client for it that has no cache. The
// namespace "a" has the failed pod "bad" and the running pod "good".
func serverWithPods(t *testing.T) (*servertest.Server, client.Client) {
	server := servertest.New()
	for name, phase := range map[string]corev1.PodPhase{
		"bad":  corev1.PodFailed,
		"good": corev1.PodRunning,
	} {
		server.Put(&corev1.Pod{
			Namespace: "a",
			Name:      name,
			Status:    corev1.PodStatus{Phase: phase},
		})
	}

	c, err := client.New(server.Config(), client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return server, c
}

func TestAnswerHasAllPodsOrOnlyTheError(t *testing.T) {
	server, c := serverWithPods(t)

	// Each pattern matches the status, the content type and the body. nil lets the list succeed.
	for want, listErr := range map[string]error{
		`^200 application/json {"bad":"Failed","good":"Running"}\n$`: nil,
		`^503 text/plain.*not allowed.*\n$`:                          errForbidden,
	} {
		server.Refuse("pods", listErr)
		req := httptest.NewRequest(http.MethodGet, "/pods/a", nil)
		req.SetPathValue("namespace", "a")
		response := httptest.NewRecorder()

		podPhases{c}.ServeHTTP(response, req)

		contentType := response.Header().Get("Content-Type")
		got := fmt.Sprintf("%d %s %s", response.Code, contentType, response.Body)
		if !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("got %q, want %s", got, want)
		}
	}
}

// The reconciler logs only the failed pod. It returns an error if it cannot read a pod, but not if
// the pod is gone.
func TestOnlyFailedPodsAreLogged(t *testing.T) {
	server, c := serverWithPods(t)
	for name, readErr := range map[string]error{
		"bad":        nil,
		"good":       nil,
		"gone":       nil,
		"unreadable": errForbidden,
	} {
		server.Refuse("pods", readErr)
		logged := false
		logger := funcr.New(func(_, _ string) { logged = true }, funcr.Options{})
		req := reconcile.Request{Namespace: "a", Name: name}

		_, err := failureLogger{c}.Reconcile(log.IntoContext(t.Context(), logger), req)

		if logged != (name == "bad") || (err == nil) != (readErr == nil) {
			t.Errorf("%s: logged: %t, error: %v; want a line only for bad, and the error %v",
				name, logged, err, readErr)
		}
	}
}

// Without the permission to list pods, the cache never fills. The service must give up, and not
// hang. synctest makes time virtual, so the minute passes at once.
func TestServiceWaitsAMinuteForItsCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := serverWithPods(t)
		server.Refuse("pods", errForbidden)
		c, err := cluster.New(server.Config())
		if err != nil {
			t.Fatal(err)
		}
		start := time.Now()

		err = run(t.Context(), c, "127.0.0.1:-1") // it must not get as far as listening

		if !errors.Is(err, context.DeadlineExceeded) || time.Since(start) != time.Minute {
			t.Errorf("got %v after %v, want a timeout after a minute", err, time.Since(start))
		}
	})
}
