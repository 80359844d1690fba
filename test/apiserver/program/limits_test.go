// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/test/apiserver/server"
	"github.com/wherry-dev/wherry/test/apiserver/storage/file"
)

// The server stores what kube-apiserver with etcd stores, and refuses the rest with etcd's error.
func TestSizeLimitOfEtcd(t *testing.T) {
	client := clientFor(t, serve(t).Config()).CoreV1()
	createTemplate := func(name string, size int) error {
		container := core.Container{Name: "c", Image: "i", Args: []string{strings.Repeat("x", size)}}
		template := &core.PodTemplate{ObjectMeta: metav1.ObjectMeta{Name: name}}
		template.Template.Spec.Containers = []core.Container{container}
		_, err := client.PodTemplates("default").Create(t.Context(), template, metav1.CreateOptions{})
		return err
	}

	must(t, createTemplate("fits", 1500<<10))
	if err, want := createTemplate("too-large", 1540<<10), "etcdserver: request is too large"; fmt.Sprint(err) != want {
		t.Errorf("creating an object of 1,540 KiB: got %v, want %q", err, want)
	}

	// The managedFields repeat each key, which takes the object over the limit. kube-apiserver then
	// stores it without them.
	manyKeys := configMap("many-keys")
	for i := range 8500 {
		manyKeys.Data[fmt.Sprintf("%0100d", i)] = ""
	}
	stored, err := client.ConfigMaps("default").Create(t.Context(), manyKeys, metav1.CreateOptions{})
	must(t, err)
	if len(stored.ManagedFields) != 0 {
		t.Errorf("got %d entries in managedFields, want none", len(stored.ManagedFields))
	}
}

// An operator that connects to its pods or their nodes must not reach a host on the user's network.
// Kubernetes still accepts the addresses as endpoints.
func TestSimulatedAddressesAreReserved(t *testing.T) {
	s := serve(t, withCluster)
	client := clientFor(t, s.Config())
	pod := &core.Pod{ObjectMeta: metav1.ObjectMeta{Name: "web", Labels: map[string]string{"app": "web"}}}
	pod.Spec.Containers = []core.Container{{Name: "c", Image: "i"}}
	pod, err := client.CoreV1().Pods("default").Create(t.Context(), pod, metav1.CreateOptions{})
	must(t, err)
	service, err := createService(t, s, "web")
	must(t, err)
	service.Spec.Selector = pod.Labels
	_, err = client.CoreV1().Services("default").Update(t.Context(), service, metav1.UpdateOptions{})
	must(t, err)

	ofService := metav1.ListOptions{LabelSelector: "kubernetes.io/service-name=web"}
	eventually(t, 10*time.Second, func() string {
		list, err := client.DiscoveryV1().EndpointSlices("default").List(t.Context(), ofService)
		if err != nil || len(list.Items) != 1 || len(list.Items[0].Endpoints) != 1 {
			return fmt.Sprintf("got %v, %v, want one endpoint", list, err)
		}
		return ""
	})

	pod, err = client.CoreV1().Pods("default").Get(t.Context(), "web", metav1.GetOptions{})
	must(t, err)
	reserved := netip.MustParsePrefix("240.0.0.0/4")
	for name, address := range map[string]string{"podIP": pod.Status.PodIP, "hostIP": pod.Status.HostIP} {
		if !reserved.Contains(netip.MustParseAddr(address)) {
			t.Errorf("%s = %s, want an address in %s", name, address, reserved)
		}
	}
}

// Kubernetes' allocator starts in the background. Without a wait for it, about one restart in seven
// would refuse the first Service.
func TestFirstServiceAfterARestart(t *testing.T) {
	restarts := 20
	if testing.Short() {
		restarts = 2
	}

	dir := t.TempDir()
	for i := range restarts {
		s := serve(t, func(o *server.Options) { o.DataDir, o.Storage = dir, file.Relaxed })
		if _, err := createService(t, s, fmt.Sprint("s", i)); err != nil {
			t.Errorf("the first Service after start %d: got %v, want no error", i, err)
		}

		const check = "/readyz/poststarthook/await-service-allocator"
		must(t, clientFor(t, s.Config()).RESTClient().Get().AbsPath(check).Do(t.Context()).Error())
		must(t, s.Stop())
	}
}

// A stored webhook that nobody serves refuses the user's Services, but does not delay the start.
func TestAllocatorProbeSkipsAdmission(t *testing.T) {
	dir := t.TempDir()
	withDataDir := func(o *server.Options) { o.DataDir, o.Storage = dir, file.Relaxed }
	s := serve(t, withDataDir)
	configuration := &admissionv1.ValidatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: "unserved"},
		Webhooks: []admissionv1.ValidatingWebhook{{
			Name:                    "services.example.com",
			ClientConfig:            admissionv1.WebhookClientConfig{URL: new(s.URL() + "/no-webhook")},
			SideEffects:             new(admissionv1.SideEffectClassNone),
			AdmissionReviewVersions: []string{"v1"},
			Rules: []admissionv1.RuleWithOperations{{
				Operations: []admissionv1.OperationType{admissionv1.Create},
				Rule:       admissionv1.Rule{APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{"services"}},
			}},
		}},
	}
	webhooks := clientFor(t, s.Config()).AdmissionregistrationV1().ValidatingWebhookConfigurations()
	_, err := webhooks.Create(t.Context(), configuration, metav1.CreateOptions{})
	must(t, err, s.Stop())

	s = serve(t, withDataDir)

	if notes := fmt.Sprint(s.Notes()); strings.Contains(notes, "no address") {
		t.Errorf("got the notes %s, want none about the allocator", notes)
	}
	if _, err := createService(t, s, "refused"); !strings.Contains(fmt.Sprint(err), "failed calling webhook") {
		t.Errorf("creating a Service: got %v, want the webhook's failure", err)
	}
}
