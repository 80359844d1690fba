// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package examples_test

import (
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

func TestService(t *testing.T) {
	out, err := exec.Command("go", "build", "-ldflags=-s -w", "-o", binaries, "github.com/wherry-dev/wherry/examples/service").CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	t.Run("a cached client alone", func(t *testing.T) { testService(t, false) })
	t.Run("with a controller", func(t *testing.T) { testService(t, true) })
	t.Run("without a permission", func(t *testing.T) {
		p := startWith(t, changedKubeconfig(t, func(c *clientcmdapi.Config) { c.AuthInfos["x"].Impersonate = "nobody" }), "service")
		p.eventually("the log says why", func() error { return contains(p, "pods is forbidden") })
		p.interrupt()
	})
	t.Run("without a server", func(t *testing.T) {
		address := freeAddress(t)
		p := startWith(t, changedKubeconfig(t, func(c *clientcmdapi.Config) { c.Clusters["x"].Server = "https://" + address }), "service")
		select {
		case <-p.exited:
		case <-time.After(timeout):
			t.Fatal("it still runs")
		}
		harness.Must(t, contains(p, "connection refused"))
	})
}

// changedKubeconfig returns the path of a changed copy of the kubeconfig.
func changedKubeconfig(t *testing.T, change func(*clientcmdapi.Config)) string {
	config, err := clientcmd.LoadFromFile(kubeconfig)
	harness.Must(t, err)
	change(config)
	path := filepath.Join(t.TempDir(), "kubeconfig")
	harness.Must(t, clientcmd.WriteToFile(*config, path))
	return path
}

func contains(p *program, text string) error {
	if !strings.Contains(p.said.String(), text) {
		return fmt.Errorf("the output lacks %q", text)
	}
	return nil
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
		p.eventually("the controller logs to slog", func() error { return contains(p, "reason=OutOfLuck") })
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
