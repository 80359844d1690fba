// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package examples_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// kubeconfigEntry is the name that writeKubeconfig gives to the cluster and the user.
const kubeconfigEntry = "x"

// TestService runs examples/service, an HTTP server that reports the phases of pods from a cache.
// With --controller, it also logs pods that have failed.
func TestService(t *testing.T) {
	harness.Must(t, buildExample("service"))

	t.Run("a cached client alone", func(t *testing.T) { testService(t, false) })
	t.Run("with a controller", func(t *testing.T) { testService(t, true) })

	t.Run("without a permission", func(t *testing.T) {
		unauthorized := changedKubeconfig(t, func(c *clientcmdapi.Config) {
			c.AuthInfos[kubeconfigEntry].Impersonate = "nobody"
		})

		p := startWith(t, unauthorized, "service")

		p.awaitOutput("pods is forbidden")
		p.interrupt()
	})

	t.Run("without a server", func(t *testing.T) {
		unreachable := changedKubeconfig(t, func(c *clientcmdapi.Config) {
			c.Clusters[kubeconfigEntry].Server = "https://" + freeAddress(t)
		})

		p := startWith(t, unreachable, "service")

		p.awaitExit()
		expect.Contains(t, "output", p.output(), "connection refused")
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

// createPendingPod creates the pod "web" in a new namespace. The server has no node to run it.
func createPendingPod(t *testing.T) *corev1.Pod {
	t.Helper()
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "service-"}}
	harness.Must(t, live.Create(t.Context(), ns))
	web := metav1.ObjectMeta{Namespace: ns.Name, Name: "web"}
	harness.Must(t, live.Create(t.Context(), &corev1.ServiceAccount{ObjectMeta: web}))

	pod := &corev1.Pod{ObjectMeta: web, Spec: corev1.PodSpec{
		ServiceAccountName: "web",
		Containers:         []corev1.Container{{Name: "web", Image: "web"}},
	}}
	harness.Must(t, live.Create(t.Context(), pod))
	return pod
}

// testService checks that the service's answers follow a pod until it is deleted.
func testService(t *testing.T, withController bool) {
	pod := createPendingPod(t)
	address := freeAddress(t)
	flags := []string{"--address=" + address, fmt.Sprint("--controller=", withController)}
	checkPhases := func(namespace, want string) error {
		code, body, err := get("http://"+address+"/pods/"+namespace, "")
		if err != nil {
			return err
		}
		if code != http.StatusOK || body != want+"\n" {
			return fmt.Errorf("got %d %s, want 200 %s", code, body, want)
		}
		return nil
	}

	// As soon as the service answers at all, its cache has the existing pod.
	p := start(t, "service", flags...)
	p.eventually("it listens", func() error { return checkPhases("absent", "{}") })
	harness.Must(t, checkPhases(pod.Namespace, `{"web":"Pending"}`))

	pod.Status.Phase, pod.Status.Reason = corev1.PodFailed, "OutOfLuck"
	harness.Must(t, live.Status().Update(t.Context(), pod))
	p.eventually("it reports the failure", func() error { return checkPhases(pod.Namespace, `{"web":"Failed"}`) })
	if withController {
		p.awaitOutput("reason=OutOfLuck") // in the format of the service's slog logger
	}

	harness.Must(t, live.Delete(t.Context(), pod, client.GracePeriodSeconds(0)))
	p.eventually("it forgets the pod", func() error { return checkPhases(pod.Namespace, "{}") })

	// One page has the metrics of both the process and the library.
	code, page, err := get("http://"+address+"/metrics", "")
	harness.Must(t, err)
	expect.Equal(t, "status of /metrics", code, http.StatusOK)
	for linePrefix, wantPresent := range map[string]bool{
		"go_goroutines ":                      true,
		"rest_client_requests_total{":         true,
		"wherry_cache_reads_total{":           true,
		"controller_runtime_reconcile_total{": withController,
	} {
		expect.Equal(t, "/metrics has "+linePrefix, strings.Contains(page, "\n"+linePrefix), wantPresent)
	}

	// A second service cannot listen on the same address, and exits.
	second := start(t, "service", flags...)
	expect.Equal(t, "exit code of the second service", second.awaitExit(), 1)
	expect.Contains(t, "output of the second service", second.output(), "listen tcp "+address)
	p.interrupt()
}
