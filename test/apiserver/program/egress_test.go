// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	registration "k8s.io/api/admissionregistration/v1"
	core "k8s.io/api/core/v1"
	discovery "k8s.io/api/discovery/v1"
	crds "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	crdclient "k8s.io/apiextensions-apiserver/pkg/client/clientset/clientset"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	listers "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/remotecommand"

	"github.com/wherry-dev/wherry/test/apiserver/internal/egress"
	"github.com/wherry-dev/wherry/test/apiserver/server"
)

const (
	// dialed and notDialed are parts of the errors of the injected dialer and of the guard.
	dialed, notDialed = "the test's dialer was called", "are simulated"
	// simulatedIP is reserved for documentation.
	simulatedIP = "203.0.113.7"
	// noPort is out of range, so that no dialer can send anything to it.
	noPort = 99999
)

// injectDialer replaces the dialer behind the guard with one that only calls observe.
func injectDialer(t *testing.T, observe func(address string)) {
	before := egress.Dial
	t.Cleanup(func() { egress.Dial = before })
	egress.Dial = func(_ context.Context, _, address string) (net.Conn, error) {
		observe(address)
		return nil, errors.New(dialed)
	}
}

func TestGuardOfTheClusterNetwork(t *testing.T) {
	injectDialer(t, func(string) {})
	t.Setenv("HTTPS_PROXY", "127.0.0.1:3128")
	t.Setenv("HTTP_PROXY", "http://localhost")
	services := cache.NewIndexer(cache.MetaNamespaceKeyFunc, nil)
	must(t, services.Add(&core.Service{Spec: core.ServiceSpec{ClusterIPs: []string{"203.0.113.1"}}}))
	for _, name := range []string{"hooks.example", "203.0.113.1", "a.b.svc", "a.b.svc.cluster.local."} {
		must(t, services.Add(&core.Service{ObjectMeta: metav1.ObjectMeta{Name: name},
			Spec: core.ServiceSpec{Type: core.ServiceTypeExternalName, ExternalName: name}}))
	}
	dial := egress.Guard(listers.NewServiceLister(services))
	for want, addresses := range map[string][]string{
		dialed:     {"127.0.0.1:443", "[::1]:443", "localhost:443", "hooks.example:443"},
		notDialed:  {"203.0.113.1:443", "203.0.113.2:443", "[2001:db8::1]:443", "node-1:10250", "a.b.svc:443", "a.b.svc.cluster.local.:443"},
		"NO_PROXY": {"127.0.0.1:3128", "localhost:80"},
	} {
		for _, address := range addresses {
			if _, err := dial(t.Context(), "tcp", address); !strings.Contains(text(err), want) {
				t.Errorf("%s: %v; want %q", address, err, want)
			}
		}
	}
}

// TestSimulatedAddressesAreNotDialed sends nothing even if it fails: a way out of the server gets an address that could be
// dialed only after it has shown, with a harmless one, that it ends in the injected dialer.
func TestSimulatedAddressesAreNotDialed(t *testing.T) {
	for name, stock := range map[string]bool{"ours": false, "stock": true} {
		t.Run(name, func(t *testing.T) {
			injectDialer(t, func(address string) {
				if !strings.HasPrefix(address, "127.0.0.1:") {
					t.Errorf("the server dialed %s", address)
				}
			})
			own, err := net.Listen("tcp", "127.0.0.1:0")
			must(t, err)
			t.Cleanup(func() { must(t, own.Close()) })
			config := serve(t, func(o *server.Options) {
				o.Flags = []string{"disable-admission-plugins=ServiceAccount", "service-cluster-ip-range=198.51.100.0/24"}
				o.Stock = stock
			}).Config()
			n := network{t, config, clientFor(t, config), int32(own.Addr().(*net.TCPAddr).Port), nil}

			n.addPod("local", "127.0.0.1")
			n.callKubelet("local", dialed)
			n.addPod("simulated", simulatedIP)
			n.callKubelet("simulated", notDialed)
			n.expect("/api/v1/nodes/simulated/proxy/", notDialed)
			n.expect(fmt.Sprintf("/api/v1/nodes/simulated:%d/proxy/", noPort+1), notDialed)
			n.expect(fmt.Sprintf("/api/v1/namespaces/default/pods/simulated:%d/proxy/", noPort), notDialed)

			n.addServices()
			n.expect("/api/v1/namespaces/default/services/simulated/proxy/", notDialed) // it shares the pod proxy's transport
			for _, call := range []func(service, want string){n.callAdmission, n.callConversion, n.callAggregated} {
				call("local", dialed)
				call("simulated", notDialed)
			}
		})
	}
}

// network makes a server connect to Services, pods and nodes. Its methods end the test unless the answer contains want.
type network struct {
	t      *testing.T
	config *rest.Config
	client *kubernetes.Clientset
	port   int32  // of the Services
	ca     []byte // of the webhooks
}

func (n network) await(want string, answer func() string) {
	n.t.Helper()
	eventually(n.t, 5*time.Second, func() string {
		if got := answer(); !strings.Contains(got, want) {
			return fmt.Sprintf("the answer is %q; want %q", got, want)
		}
		return ""
	})
}

func (n network) expect(uri, want string) {
	n.t.Helper()
	n.await(want, func() string {
		body, err := n.client.RESTClient().Get().RequestURI(uri).DoRaw(n.t.Context())
		return uri + ": " + string(body) + text(err)
	})
}

// addPod creates a pod and its node with one name and address.
func (n network) addPod(name, ip string) {
	ctx, meta, pods := n.t.Context(), metav1.ObjectMeta{Name: name}, n.client.CoreV1().Pods("default")
	must(n.t, second(n.client.CoreV1().Nodes().Create(ctx, &core.Node{ObjectMeta: meta, Status: core.NodeStatus{
		Addresses:       []core.NodeAddress{{Type: core.NodeInternalIP, Address: ip}},
		DaemonEndpoints: core.NodeDaemonEndpoints{KubeletEndpoint: core.DaemonEndpoint{Port: noPort}},
	}}, metav1.CreateOptions{})))
	pod, err := pods.Create(ctx, &core.Pod{ObjectMeta: meta,
		Spec: core.PodSpec{NodeName: name, Containers: []core.Container{{Name: "c", Image: "i"}}}}, metav1.CreateOptions{})
	must(n.t, err)
	pod.Status.PodIP = ip
	must(n.t, second(pods.UpdateStatus(ctx, pod, metav1.UpdateOptions{})))
}

// addServices creates the Services local and simulated.
func (n network) addServices() {
	for name, spec := range map[string]core.ServiceSpec{
		"local":     {Type: core.ServiceTypeExternalName, ExternalName: "127.0.0.1"},
		"simulated": {Ports: []core.ServicePort{{Port: n.port}}},
	} {
		service := &core.Service{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: spec}
		must(n.t, second(n.client.CoreV1().Services("default").Create(n.t.Context(), service, metav1.CreateOptions{})))
	}
	must(n.t, second(n.client.DiscoveryV1().EndpointSlices("default").Create(n.t.Context(), &discovery.EndpointSlice{
		ObjectMeta:  metav1.ObjectMeta{Name: "simulated", Labels: map[string]string{discovery.LabelServiceName: "simulated"}},
		AddressType: discovery.AddressTypeIPv4,
		Ports:       []discovery.EndpointPort{{Port: &n.port}},
		Endpoints: []discovery.Endpoint{{Addresses: []string{simulatedIP},
			TargetRef: &core.ObjectReference{Kind: "Pod", Namespace: "default", Name: "simulated"}}},
	}, metav1.CreateOptions{})))
}

func (n network) callKubelet(pod, want string) {
	path := "/api/v1/namespaces/default/pods/" + pod
	n.expect(path+"/log", want)
	n.expect(path+"/log?insecureSkipTLSVerifyBackend=true", want)
	for _, stream := range []string{"/exec?command=true&stdout=true", "/attach?stdout=true", "/portforward?ports=80"} {
		url := n.client.RESTClient().Get().RequestURI(path + stream).URL()
		spdy, err := remotecommand.NewSPDYExecutor(n.config, http.MethodPost, url)
		must(n.t, err)
		websocket, err := remotecommand.NewWebSocketExecutor(n.config, http.MethodGet, url.String())
		must(n.t, err)
		for _, executor := range []remotecommand.Executor{spdy, websocket} {
			n.await(want, func() string {
				return stream + ": " + text(executor.StreamWithContext(n.t.Context(), remotecommand.StreamOptions{Stdout: io.Discard}))
			})
		}
	}
}

func (n network) callAdmission(service, want string) {
	meta := metav1.ObjectMeta{Name: service, Labels: map[string]string{"service": service}}
	hooks := &registration.ValidatingWebhookConfiguration{ObjectMeta: meta, Webhooks: []registration.ValidatingWebhook{{
		Name: "hook.example.com",
		ClientConfig: registration.WebhookClientConfig{CABundle: n.ca,
			Service: &registration.ServiceReference{Namespace: "default", Name: service, Port: &n.port, Path: new("/admit")}},
		ObjectSelector: &metav1.LabelSelector{MatchLabels: meta.Labels},
		Rules: []registration.RuleWithOperations{{Operations: []registration.OperationType{registration.Create},
			Rule: registration.Rule{APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{"configmaps"}}}},
		SideEffects: new(registration.SideEffectClassNone), AdmissionReviewVersions: []string{"v1"},
	}}}
	must(n.t, second(n.client.AdmissionregistrationV1().ValidatingWebhookConfigurations().Create(n.t.Context(), hooks, metav1.CreateOptions{})))
	n.await(want, func() string {
		dryRun := metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}}
		return text(second(n.client.CoreV1().ConfigMaps("default").Create(n.t.Context(), &core.ConfigMap{ObjectMeta: meta}, dryRun)))
	})
}

func (n network) callConversion(service, want string) {
	group := service + ".example.com"
	crd := widgets(group)
	v2 := *crd.Spec.Versions[0].DeepCopy()
	v2.Name, crd.Spec.Versions[0].Storage = "v2", false
	crd.Spec.Versions = append(crd.Spec.Versions, v2)
	crd.Spec.Conversion = &crds.CustomResourceConversion{Strategy: crds.WebhookConverter, Webhook: &crds.WebhookConversion{
		ClientConfig: &crds.WebhookClientConfig{CABundle: n.ca,
			Service: &crds.ServiceReference{Namespace: "default", Name: service, Port: &n.port, Path: new("/convert")}},
		ConversionReviewVersions: []string{"v1"},
	}}
	must(n.t, second(crdclient.NewForConfigOrDie(n.config).ApiextensionsV1().CustomResourceDefinitions().Create(n.t.Context(), crd, metav1.CreateOptions{})))
	body, err := widget(group, "w").MarshalJSON()
	must(n.t, err)
	n.await(want, func() string { return text(n.post("/apis/"+group+"/v1/namespaces/default/widgets", body)) })
}

// callAggregated reads the answer in the condition Available of an APIService.
func (n network) callAggregated(service, want string) {
	const path = "/apis/apiregistration.k8s.io/v1/apiservices"
	group := service + ".example.org"
	must(n.t, n.post(path, fmt.Appendf(nil, `{"metadata": {"name": %q}, "spec": {"group": %q, "version": "v1",
		"groupPriorityMinimum": 1, "versionPriority": 1, "service": {"namespace": "default", "name": %q, "port": %d}}}`,
		"v1."+group, group, service, n.port)))
	n.expect(path+"/v1."+group, want)
}

func (n network) post(path string, body []byte) error {
	return n.client.RESTClient().Post().AbsPath(path).SetHeader("Content-Type", "application/json").Body(body).Do(n.t.Context()).Error()
}
