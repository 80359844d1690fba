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
	crds "k8s.io/apiextensions-api/pkg/apis/apiextensions/v1"
	crdclient "k8s.io/apiextensions-api/pkg/client/clientset/clientset"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	listers "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/remotecommand"

	"github.com/wherry-dev/wherry/test/apiserver/internal/egress"
	"github.com/wherry-dev/wherry/test/apiserver/server"
)

// The addresses of Pods, Nodes and Services are simulated, but may belong to real machines on the
// user's network. egress.Guard keeps the API server from connecting to them.

const (
	reachedDialer  = "the test's dialer was called" // the error of the fake dialer
	blockedByGuard = "are simulated"                // part of the guard's error
	simulatedIP    = "203.0.113.7"                  // reserved for documentation
	invalidPort    = 99999                          // no dialer can send anything to it
)

// useFakeDialer replaces the dialer behind the guard with one that calls observe and then fails.
func useFakeDialer(t *testing.T, observe func(address string)) {
	original := egress.Dial
	t.Cleanup(func() { egress.Dial = original })
	egress.Dial = func(_ context.Context, _, address string) (net.Conn, error) {
		observe(address)
		return nil, errors.New(reachedDialer)
	}
}

// The guard allows only loopback addresses, and ExternalNames that lead outside the cluster.
func TestGuardOfTheClusterNetwork(t *testing.T) {
	useFakeDialer(t, func(string) {})
	t.Setenv("HTTPS_PROXY", "127.0.0.1:3128")
	t.Setenv("HTTP_PROXY", "http://localhost")
	services := cache.NewIndexer(cache.MetaNamespaceKeyFunc, nil)
	must(t, services.Add(&core.Service{Spec: core.ServiceSpec{ClusterIPs: []string{"203.0.113.1"}}}))
	for _, name := range []string{"hooks.example", "203.0.113.1", "a.b.svc", "a.b.svc.cluster.local."} {
		must(t, services.Add(&core.Service{
			ObjectMeta: metav1.ObjectMeta{Name: name},
			Spec:       core.ServiceSpec{Type: core.ServiceTypeExternalName, ExternalName: name},
		}))
	}
	dial := egress.Guard(listers.NewServiceLister(services))

	for address, wantErr := range map[string]string{
		"127.0.0.1:443":     reachedDialer,
		"[::1]:443":         reachedDialer,
		"localhost:443":     reachedDialer,
		"hooks.example:443": reachedDialer,
		// ExternalNames that lead back into the cluster.
		"203.0.113.1:443":            blockedByGuard,
		"a.b.svc:443":                blockedByGuard,
		"a.b.svc.cluster.local.:443": blockedByGuard,
		// Hosts that no Service names.
		"203.0.113.2:443":   blockedByGuard,
		"[2001:db8::1]:443": blockedByGuard,
		"node-1:10250":      blockedByGuard,
		// The proxies are on loopback, but would forward the request.
		"127.0.0.1:3128": "NO_PROXY",
		"localhost:80":   "NO_PROXY",
	} {
		_, err := dial(t.Context(), "tcp", address)
		wantContains(t, "error for "+address, fmt.Sprint(err), wantErr)
	}
}

// Every kind of outgoing connection passes the guard.
//
// The order of the steps ensures that even a failing test sends nothing. Each kind is first tried
// with loopback or an invalid port, and the test stops unless that connection is intercepted.
func TestSimulatedAddressesAreNotDialed(t *testing.T) {
	for name, stock := range map[string]bool{"ours": false, "stock": true} {
		t.Run(name, func(t *testing.T) {
			useFakeDialer(t, func(address string) {
				if !strings.HasPrefix(address, "127.0.0.1:") {
					t.Errorf("the server dialed %s, want only loopback", address)
				}
			})
			listener, err := net.Listen("tcp", "127.0.0.1:0") // reserves a port for the Services
			must(t, err)
			t.Cleanup(func() { must(t, listener.Close()) })
			port := int32(listener.Addr().(*net.TCPAddr).Port)
			config := serve(t, func(o *server.Options) {
				o.Flags = []string{"disable-admission-plugins=ServiceAccount", "service-cluster-ip-range=198.51.100.0/24"}
				o.Stock = stock
			}).Config()
			probe := egressProbe{t: t, config: config, client: clientFor(t, config), servicePort: port}

			// Connections to kubelets.
			probe.addPodAndNode("local", "127.0.0.1")
			probe.wantKubeletResponses("local", reachedDialer)
			probe.addPodAndNode("simulated", simulatedIP)
			probe.wantKubeletResponses("simulated", blockedByGuard)

			// The proxies for a Node's kubelet port, for another port, and for a Pod.
			const namespace = "/api/v1/namespaces/default"
			probe.wantGetResponse("/api/v1/nodes/simulated/proxy/", blockedByGuard)
			probe.wantGetResponse(fmt.Sprintf("/api/v1/nodes/simulated:%d/proxy/", invalidPort+1), blockedByGuard)
			probe.wantGetResponse(fmt.Sprintf(namespace+"/pods/simulated:%d/proxy/", invalidPort), blockedByGuard)

			// The proxy for Services, which shares its transport with that for Pods.
			probe.addService("local", core.ServiceSpec{Type: core.ServiceTypeExternalName, ExternalName: "127.0.0.1"})
			probe.addService("simulated", core.ServiceSpec{Ports: []core.ServicePort{{Port: port}}})
			probe.addEndpoint("simulated", simulatedIP)
			probe.wantGetResponse(namespace+"/services/simulated/proxy/", blockedByGuard)

			// Webhooks and aggregated APIs.
			probe.wantAdmissionResponse("local", reachedDialer)
			probe.wantAdmissionResponse("simulated", blockedByGuard)
			probe.wantConversionResponse("local", reachedDialer)
			probe.wantConversionResponse("simulated", blockedByGuard)
			probe.wantAPIServiceStatus("local", reachedDialer)
			probe.wantAPIServiceStatus("simulated", blockedByGuard)
		})
	}
}

// An egressProbe makes the API server connect to Services, Pods and Nodes. Its want methods repeat
// a request until the response or error contains want, and stop the test if it never does.
type egressProbe struct {
	t           *testing.T
	config      *rest.Config
	client      *kubernetes.Clientset
	servicePort int32
	caBundle    []byte // verifies the webhooks
}

func (p egressProbe) retryUntilContains(want string, request func() string) {
	p.t.Helper()
	eventually(p.t, 5*time.Second, func() string {
		if got := request(); !strings.Contains(got, want) {
			return fmt.Sprintf("got the response %q, want it to contain %q", got, want)
		}
		return ""
	})
}

func (p egressProbe) wantGetResponse(uri, want string) {
	p.t.Helper()
	p.retryUntilContains(want, func() string {
		body, err := p.client.RESTClient().Get().RequestURI(uri).DoRaw(p.t.Context())
		return fmt.Sprintf("%s: %s, %v", uri, body, err)
	})
}

// addPodAndNode creates a Pod and its Node, both with the given name and address.
func (p egressProbe) addPodAndNode(name, ip string) {
	ctx := p.t.Context()
	_, err := p.client.CoreV1().Nodes().Create(ctx, &core.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Status: core.NodeStatus{
			Addresses:       []core.NodeAddress{{Type: core.NodeInternalIP, Address: ip}},
			DaemonEndpoints: core.NodeDaemonEndpoints{KubeletEndpoint: core.DaemonEndpoint{Port: invalidPort}},
		},
	}, metav1.CreateOptions{})
	must(p.t, err)

	pods := p.client.CoreV1().Pods("default")
	pod, err := pods.Create(ctx, &core.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec:       core.PodSpec{NodeName: name, Containers: []core.Container{{Name: "c", Image: "i"}}},
	}, metav1.CreateOptions{})
	must(p.t, err)
	pod.Status.PodIP = ip
	_, err = pods.UpdateStatus(ctx, pod, metav1.UpdateOptions{})
	must(p.t, err)
}

func (p egressProbe) addService(name string, spec core.ServiceSpec) {
	service := &core.Service{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: spec}
	_, err := p.client.CoreV1().Services("default").Create(p.t.Context(), service, metav1.CreateOptions{})
	must(p.t, err)
}

// addEndpoint points the named Service at the Pod of the same name.
func (p egressProbe) addEndpoint(name, ip string) {
	slice := &discovery.EndpointSlice{
		ObjectMeta:  metav1.ObjectMeta{Name: name, Labels: map[string]string{discovery.LabelServiceName: name}},
		AddressType: discovery.AddressTypeIPv4,
		Ports:       []discovery.EndpointPort{{Port: &p.servicePort}},
		Endpoints: []discovery.Endpoint{{
			Addresses: []string{ip},
			TargetRef: &core.ObjectReference{Kind: "Pod", Namespace: "default", Name: name},
		}},
	}
	_, err := p.client.DiscoveryV1().EndpointSlices("default").Create(p.t.Context(), slice, metav1.CreateOptions{})
	must(p.t, err)
}

// wantKubeletResponses requests the Pod's log, and each of its streams over SPDY and WebSocket.
func (p egressProbe) wantKubeletResponses(pod, want string) {
	path := "/api/v1/namespaces/default/pods/" + pod
	p.wantGetResponse(path+"/log", want)
	p.wantGetResponse(path+"/log?insecureSkipTLSVerifyBackend=true", want)

	for _, stream := range []string{"/exec?command=true&stdout=true", "/attach?stdout=true", "/portforward?ports=80"} {
		url := p.client.RESTClient().Get().RequestURI(path + stream).URL()
		spdy, err := remotecommand.NewSPDYExecutor(p.config, http.MethodPost, url)
		must(p.t, err)
		websocket, err := remotecommand.NewWebSocketExecutor(p.config, http.MethodGet, url.String())
		must(p.t, err)

		for _, executor := range []remotecommand.Executor{spdy, websocket} {
			p.retryUntilContains(want, func() string {
				err := executor.StreamWithContext(p.t.Context(), remotecommand.StreamOptions{Stdout: io.Discard})
				return fmt.Sprintf("%s: %v", stream, err)
			})
		}
	}
}

// wantAdmissionResponse registers the Service as a validating webhook, and triggers it with a
// ConfigMap that is named after the Service.
func (p egressProbe) wantAdmissionResponse(service, want string) {
	ctx := p.t.Context()
	meta := metav1.ObjectMeta{Name: service, Labels: map[string]string{"service": service}}
	ref := &registration.ServiceReference{Namespace: "default", Name: service, Port: &p.servicePort, Path: new("/admit")}
	hooks := &registration.ValidatingWebhookConfiguration{
		ObjectMeta: meta,
		Webhooks: []registration.ValidatingWebhook{{
			Name:           "hook.example.com",
			ClientConfig:   registration.WebhookClientConfig{CABundle: p.caBundle, Service: ref},
			ObjectSelector: &metav1.LabelSelector{MatchLabels: meta.Labels},
			Rules: []registration.RuleWithOperations{{
				Operations: []registration.OperationType{registration.Create},
				Rule: registration.Rule{
					APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{"configmaps"},
				},
			}},
			SideEffects:             new(registration.SideEffectClassNone),
			AdmissionReviewVersions: []string{"v1"},
		}},
	}
	_, err := p.client.AdmissionregistrationV1().ValidatingWebhookConfigurations().Create(ctx, hooks, metav1.CreateOptions{})
	must(p.t, err)

	p.retryUntilContains(want, func() string {
		dryRun := metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}}
		_, err := p.client.CoreV1().ConfigMaps("default").Create(ctx, &core.ConfigMap{ObjectMeta: meta}, dryRun)
		return fmt.Sprint(err)
	})
}

// wantConversionResponse registers the Service as the conversion webhook of a CRD that stores v2,
// and triggers it by creating the Widget "w" in v1.
func (p egressProbe) wantConversionResponse(service, want string) {
	group := service + ".example.com"
	crd := widgets(group)
	v2 := *crd.Spec.Versions[0].DeepCopy()
	v2.Name = "v2"
	crd.Spec.Versions[0].Storage = false
	crd.Spec.Versions = append(crd.Spec.Versions, v2)
	ref := &crds.ServiceReference{Namespace: "default", Name: service, Port: &p.servicePort, Path: new("/convert")}
	crd.Spec.Conversion = &crds.CustomResourceConversion{
		Strategy: crds.WebhookConverter,
		Webhook: &crds.WebhookConversion{
			ClientConfig:             &crds.WebhookClientConfig{CABundle: p.caBundle, Service: ref},
			ConversionReviewVersions: []string{"v1"},
		},
	}
	definitions := crdclient.NewForConfigOrDie(p.config).ApiextensionsV1().CustomResourceDefinitions()
	_, err := definitions.Create(p.t.Context(), crd, metav1.CreateOptions{})
	must(p.t, err)

	body, err := widget(group, "w").MarshalJSON()
	must(p.t, err)
	p.retryUntilContains(want, func() string {
		return fmt.Sprint(p.post("/apis/"+group+"/v1/namespaces/default/widgets", body))
	})
}

// wantAPIServiceStatus registers the Service as an aggregated API. The server reports the result of
// its connection in the APIService's Available condition.
func (p egressProbe) wantAPIServiceStatus(service, want string) {
	const path = "/apis/apiregistration.k8s.io/v1/apiservices"
	group := service + ".example.org"
	must(p.t, p.post(path, fmt.Appendf(nil, `{
		"metadata": {"name": %q},
		"spec": {
			"group": %q, "version": "v1", "groupPriorityMinimum": 1, "versionPriority": 1,
			"service": {"namespace": "default", "name": %q, "port": %d}
		}
	}`, "v1."+group, group, service, p.servicePort)))

	p.wantGetResponse(path+"/v1."+group, want)
}

func (p egressProbe) post(path string, body []byte) error {
	request := p.client.RESTClient().Post().AbsPath(path).SetHeader("Content-Type", "application/json")
	return request.Body(body).Do(p.t.Context()).Error()
}
