// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client/servertest"
)

// newServer returns an API server in memory that also serves ReplicaSets.
func newServer() *servertest.Server {
	kind := appsv1.SchemeGroupVersion.WithKind("ReplicaSet")
	return servertest.New(servertest.Resource{Name: "replicasets", Kind: kind})
}

// configFor returns the configuration of an operator that has these command-line arguments and
// talks to server. It opens no port and logs nothing.
func configFor(t *testing.T, server *servertest.Server, args ...string) *config {
	s := parse(t, append(args, "--pprof-bind-address=0")...)
	cfg := &config{settings: s, rest: server.Config(), options: s.manager()}

	scheme, err := newScheme()
	if err != nil {
		t.Fatal(err)
	}
	cfg.options.Scheme = scheme
	cfg.options.Logger = funcr.New(func(_, _ string) {}, funcr.Options{})
	return cfg
}

// Each case makes one request fail at startup. The operator must stop within ten seconds with an
// error that names the cause, with and without shards.
func TestProgramSaysWhyItCannotStart(t *testing.T) {
	forbids := func(*servertest.Request) error {
		return servertest.Failure(http.StatusForbidden, "Forbidden", "not allowed")
	}
	hangs := func(r *servertest.Request) error {
		<-r.HTTP.Context().Done()
		return r.HTTP.Context().Err()
	}
	isDown := func(*servertest.Request) error { return errors.New("connection refused") }
	const advice = "API server http://server.test is not reachable"
	modes := map[string]func(context.Context, *config) error{"plain": run, "shards": runShards}

	for name, c := range map[string]struct {
		flag    string
		request string // the start of the request that fails
		fail    func(*servertest.Request) error
		want    string // a part of the error
	}{
		"forbidden": {
			flag:    "--force",
			request: "LIST replicasets",
			fail:    forbids,
			want:    "not allowed",
		},
		"the server hangs": {
			flag:    "--sample",
			request: "LIST replicasets",
			fail:    hangs,
			want:    advice,
		},
		"no connection": {
			flag:    "--sample",
			request: "LIST replicasets",
			fail:    isDown,
			want:    advice,
		},
		"unreadable lease": {
			flag:    "--sample",
			request: "GET leases",
			fail:    forbids,
			want:    "look for the lease",
		},
		"the sample is forbidden": {
			flag:    "--sample",
			request: "POST replicasets",
			fail:    forbids,
			want:    "create the sample",
		},
	} {
		for mode, runOperator := range modes {
			t.Run(name+"/"+mode, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					server, start := newServer(), time.Now()
					server.Intercept(func(
						r *servertest.Request, serve func() (*http.Response, error),
					) (*http.Response, error) {
						if strings.HasPrefix(r.String(), c.request) {
							return nil, c.fail(r)
						}
						return serve()
					})
					ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
					defer cancel()

					err := runOperator(ctx, configFor(t, server, c.flag, "--shards=2"))

					text := fmt.Sprint(err)
					if !strings.Contains(text, c.want) {
						t.Errorf("got %q, want an error with %q", text, c.want)
					}
					if c.want != advice && strings.Contains(text, advice) {
						t.Errorf("got %q, want no advice about the connection", text)
					}
					if took := time.Since(start); took > 10*time.Second {
						t.Errorf("the error came after %s, want at most 10s", took)
					}
				})
			})
		}
	}
}

// printed runs the operator for two minutes of virtual time, and returns its standard output.
func printed(t *testing.T, cfg *config) string {
	out, err := os.CreateTemp(t.TempDir(), "")
	if err != nil {
		t.Fatal(err)
	}
	defer func(before *os.File) { os.Stdout = before }(os.Stdout)
	os.Stdout = out

	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	runErr := run(ctx, cfg)

	text, err := os.ReadFile(out.Name())
	err = errors.Join(runErr, err, out.Close())
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// With --sample, the operator prints advice for the user, but only once the sample's status shows
// that the controller has handled it.
func TestAdviceFollowsTheStatusOfTheSample(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// A pod without an owner already has the sample's labels, so the controller adopts it.
		server, sample := newServer(), sampleSet()
		server.Put(&corev1.Pod{
			Namespace: "default",
			Name:      "orphan",
			Labels:    sample.Spec.Template.Labels,
		})

		text := printed(t, configFor(t, server))
		if text != "" || server.Count("POST replicasets") > 0 {
			t.Errorf("without --sample, it creates the sample or prints %q", text)
		}

		// The first run creates the sample, and the second finds it.
		for _, want := range []string{"(new, with 3 replicas)", "(as you left it)"} {
			text = printed(t, configFor(t, server, "--sample"))
			if !strings.Contains(text, want) || server.Count("POST pods") != 2 {
				t.Errorf("created %d pods beside the orphan and printed %q, want 2 and %q",
					server.Count("POST pods"), text, want)
			}
		}

		// With an invalid selector, the status never catches up with the new generation.
		sample.Generation = 2
		sample.Spec.Selector.MatchExpressions = []metav1.LabelSelectorRequirement{{Operator: "Odd"}}
		server.Put(sample)

		var logged atomic.Bool
		cfg := configFor(t, server, "--sample")
		cfg.options.Logger = funcr.New(func(_, line string) {
			logged.CompareAndSwap(false, strings.Contains(line, "no current status"))
		}, funcr.Options{})

		text = printed(t, cfg)
		if text != "" || !logged.Load() {
			t.Errorf("without a status, it prints %q; logged: %t; want no output and a log line",
				text, logged.Load())
		}
	})
}
