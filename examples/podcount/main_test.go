// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
)

// This test runs the whole operator against an API server in memory. synctest makes time virtual,
// so a sleep costs nothing.
func TestLabelFollowsThePods(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		kind := appsv1.SchemeGroupVersion.WithKind("ReplicaSet")
		labels := map[string]string{"app": "web"}
		server := servertest.New(servertest.Resource{Name: "replicasets", Kind: kind})
		rs := server.Put(&appsv1.ReplicaSet{
			Namespace: "default",
			Name:      "web",
			Spec:      appsv1.ReplicaSetSpec{Selector: &metav1.LabelSelector{MatchLabels: labels}},
		})

		putPod := func(name string, owners ...metav1.OwnerReference) {
			server.Put(&corev1.Pod{
				Namespace:       "default",
				Name:            name,
				Labels:          labels,
				OwnerReferences: owners,
			})
		}
		wantCount := func(want string) {
			t.Helper()
			time.Sleep(time.Minute) // lets the controller catch up
			got := server.Object("replicasets", "default", "web").GetLabels()["pod-count"]
			if got != want {
				t.Errorf("pod-count is %q, want %q", got, want)
			}
		}

		ctx, stop := context.WithCancel(t.Context())
		stopped := make(chan error, 1)
		go func() { stopped <- run(ctx, server.Config()) }()
		wantCount("0")

		putPod("a", *metav1.NewControllerRef(rs, kind))
		putPod("b", *metav1.NewControllerRef(rs, kind))
		putPod("foreign") // it has the labels, but no owner
		wantCount("2")

		server.Remove("pods", "default", "a")
		wantCount("1")

		stop()
		if err := <-stopped; err != nil {
			t.Error(err)
		}
	})
}

// The Example of the root package cannot run, because it needs a cluster. It is a copy of main.go,
// so the tests here cover it as long as the two stay the same.
func TestRootExampleIsThisProgram(t *testing.T) {
	// The files may differ up to the package clause, and in the name and comment of main.
	differing := regexp.MustCompile(`(?s:^.*?\npackage \w+\n)|(//.*\n)*func (main|Example)\(`)
	code := func(name string) string {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return differing.ReplaceAllString(string(text), "")
	}

	if code("main.go") != code("../../example_test.go") {
		t.Error("main.go and example_test.go in the root differ")
	}
}

// Each case forbids one kind of request. So a reconcile that succeeds has not sent that request.
func TestOnlyANewCountIsWrittenAndErrorsAreReturned(t *testing.T) {
	errForbidden := servertest.Failure(http.StatusForbidden, metav1.StatusReasonForbidden, "no")

	for name, c := range map[string]struct {
		label     string // the stored count; the true count is 0
		forbidden string // the start of the requests that the server rejects
		fails     bool
	}{
		"the Get fails":   {label: "1", forbidden: "GET replicasets", fails: true},
		"the List fails":  {label: "1", forbidden: "LIST pods", fails: true},
		"the patch fails": {label: "1", forbidden: "PATCH", fails: true},

		"an unchanged count needs no patch": {label: "0", forbidden: "PATCH", fails: false},
	} {
		t.Run(name, func(t *testing.T) {
			kind := appsv1.SchemeGroupVersion.WithKind("ReplicaSet")
			server := servertest.New(servertest.Resource{Name: "replicasets", Kind: kind})
			rs := server.Put(&appsv1.ReplicaSet{
				Namespace: "default",
				Name:      "web",
				Labels:    map[string]string{"pod-count": c.label},
				Spec:      appsv1.ReplicaSetSpec{Selector: &metav1.LabelSelector{}},
			})

			server.Intercept(func(
				r *servertest.Request, serve func() (*http.Response, error),
			) (*http.Response, error) {
				if strings.HasPrefix(r.String(), c.forbidden) {
					return nil, errForbidden
				}
				return serve()
			})

			// This client has no cache, so its reads reach the server too.
			live, err := client.New(server.Config(), client.Options{})
			if err != nil {
				t.Fatal(err)
			}

			req := ctrl.Request{NamespacedName: client.ObjectKeyFromObject(rs)}
			_, err = (&podCounter{live}).Reconcile(t.Context(), req)

			if (err != nil) != c.fails {
				t.Errorf("got the error %v, want one: %t", err, c.fails)
			}
		})
	}
}
