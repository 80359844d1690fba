// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/wherry-dev/wherry/internal/manifest/workload"
)

// metricsService returns the name of the Service for the operator's metrics, and the index of its
// port for them. The name is empty if there is no such Service.
func (in *installer) metricsService() (name string, portIndex int) {
	for _, wanted := range in.metricsPorts() {
		name, portIndex = in.findServicePort(func(_, target string) bool { return wanted != "" && target == wanted })
		if name != "" {
			return name, portIndex
		}
	}

	// The address may be set in the code or through a variable, so that only a name tells.
	return in.findServicePort(func(service, _ string) bool { return strings.HasSuffix(service, "metrics-service") })
}

// metricsPorts returns the numbers of the pod's ports that may serve the metrics, the likeliest first.
func (in *installer) metricsPorts() []string {
	address := workload.Flag(in.container, addressFlag)
	host, port, _ := net.SplitHostPort(address)
	if port != "" && host != "localhost" && !net.ParseIP(host).IsLoopback() {
		return []string{port} // a port named https then serves something else
	}

	// The port named https may be that of a proxy in front of the server, or one that the chart's values
	// turn on.
	https := in.portNumber(intstr.FromString("https"))
	if address == "" {
		return []string{"8080", https}
	}
	return []string{port, https}
}

// findServicePort returns the first Service of the operator, and the index of its first port, that
// matches and is not for a webhook. target is the number of the pod's port.
func (in *installer) findServicePort(matches func(service, target string) bool) (name string, portIndex int) {
	for _, service := range in.operatorServices() {
		i := slices.IndexFunc(service.Spec.Ports, func(port corev1.ServicePort) bool {
			target := cmp.Or(port.TargetPort, intstr.FromInt32(port.Port))
			return matches(service.Name, in.portNumber(target)) && !in.isWebhookPort(service.Name, port.Port)
		})
		if i >= 0 {
			return service.Name, i
		}
	}
	return "", 0
}

// operatorServices returns the Services that select the operator's pods.
func (in *installer) operatorServices() (services []corev1.Service) {
	for _, o := range in.ofKind("Service") {
		var service corev1.Service
		// Invalid fields are left for the API server to report at installation.
		_ = runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &service)

		selector := labels.SelectorFromValidatedSet(service.Spec.Selector)
		if o.GetNamespace() == in.namespace() && !selector.Empty() && selector.Matches(in.podLabels()) {
			services = append(services, service)
		}
	}
	return services
}

// portNumber returns the number of a port of the operator's pod, or "" if no port has that name.
func (in *installer) portNumber(port intstr.IntOrString) string {
	if port.Type == intstr.Int {
		return port.String()
	}
	for _, p := range find(in.pod, "containers.ports") {
		if number, ok := p["containerPort"].(int64); ok && p["name"] == port.StrVal {
			return strconv.FormatInt(number, 10)
		}
	}
	return ""
}

// isWebhookPort reports whether a webhook calls the named Service at port.
func (in *installer) isWebhookPort(service string, port int32) bool {
	return slices.ContainsFunc(in.objects, func(o *object) bool {
		references := slices.Concat(find(o.Object, admissionService), find(o.Object, conversionService))
		return slices.ContainsFunc(references, func(reference fields) bool {
			called, _ := reference["port"].(int64)
			return reference["name"] == service && cmp.Or(called, 443) == int64(port)
		})
	})
}
