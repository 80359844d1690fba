// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package examples_test

import (
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
)

func TestService(t *testing.T) {
	out, err := exec.Command("go", "build", "-ldflags=-s -w", "-o", binaries, "github.com/wherry-dev/wherry/examples/service").CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	t.Run("a cached client alone", func(t *testing.T) { testService(t, false) })
	t.Run("with a controller", func(t *testing.T) { testService(t, true) })
}

func testService(t *testing.T, withController bool) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "service-"}}
	check(live.Create(t.Context(), ns))
	check(live.Create(t.Context(), &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: ns.Name, Name: "web"}}))
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns.Name, Name: "web"},
		Spec:       corev1.PodSpec{ServiceAccountName: "web", Containers: []corev1.Container{{Name: "web", Image: "web"}}},
	}
	check(live.Create(t.Context(), pod))

	address := freeAddress(t)
	p := start(t, "service", "--address="+address, fmt.Sprint("--controller=", withController))
	answers := func(namespace, want string) error {
		code, body, err := get("http://"+address+"/pods/"+namespace, "")
		if err == nil && (code != http.StatusOK || body != want+"\n") {
			return fmt.Errorf("got %d %s, want %s", code, body, want)
		}
		return err
	}
	p.eventually("it listens", func() error { return answers("absent", "{}") })
	check(answers(ns.Name, `{"web":"Pending"}`))

	pod.Status.Phase, pod.Status.Reason = corev1.PodFailed, "OutOfLuck"
	check(live.Status().Update(t.Context(), pod))
	p.eventually("the new phase", func() error { return answers(ns.Name, `{"web":"Failed"}`) })
	if withController {
		p.eventually("the controller logs to slog", func() error {
			if !strings.Contains(p.said.String(), "reason=OutOfLuck") {
				return errors.New("no such line")
			}
			return nil
		})
	}
	check(live.Delete(t.Context(), pod, client.GracePeriodSeconds(0)))
	p.eventually("the deletion", func() error { return answers(ns.Name, "{}") })

	code, page, err := get("http://"+address+"/metrics", "")
	check(err)
	for name, want := range map[string]bool{
		"go_goroutines ": true, "rest_client_requests_total{": true, "wherry_cache_reads_total{": true,
		"controller_runtime_reconcile_total{": withController,
	} {
		if code != http.StatusOK || strings.Contains(page, "\n"+name) != want {
			t.Errorf("the metrics have status %d; want 200, and %s to be there: %t", code, name, want)
		}
	}

	second := start(t, "service", "--address="+address, fmt.Sprint("--controller=", withController))
	p.eventually("a second service on that address ends", func() error {
		select {
		case <-second.exited:
			return nil
		default:
			return errors.New("it still runs")
		}
	})
	if second.cmd.ProcessState.ExitCode() != 1 || !strings.Contains(second.said.String(), "listen tcp "+address) {
		t.Errorf("it ended with %v; output:\n%s", second.cmd.ProcessState, second.said)
	}
	p.interrupt()
}
