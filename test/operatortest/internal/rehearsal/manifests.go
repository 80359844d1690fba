// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"time"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/wherry-dev/wherry/test/operatortest/internal/missing"
)

const crdKind = "CustomResourceDefinition"

// manifests are the objects that ship, and what they say about the operator.
type manifests struct {
	objects            []*unstructured.Unstructured
	namespace, account string
	node               string // on which a DaemonSet would run it; empty for a Deployment
	labels             labels.Set
	container          corev1.Container
	services           []string // NAMESPACE/NAME of those that select the operator

	files map[*unstructured.Unstructured]string // of the objects that are prerequisites

	postponed []*unstructured.Unstructured // the objects that can be applied only while the operator runs
}

// render returns the manifests of a project, with its prerequisites.
func render(ctx context.Context, dir string) (*manifests, error) {
	text, err := output(ctx, dir, "make", "--silent", "--no-print-directory", "render")
	if err != nil {
		return nil, err
	}
	prerequisites, err := readPrerequisites(dir)
	if err != nil {
		return nil, err
	}
	return parse(text, prerequisites...)
}

// output runs a command in dir.
func output(ctx context.Context, dir, name string, args ...string) ([]byte, error) {
	var complaint strings.Builder
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir, cmd.Stderr = dir, &complaint
	cmd.Env = append(cmd.Environ(), "MAKEFLAGS=")
	cmd.WaitDelay = 2 * time.Second // the children of a killed make keep its output open
	text, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s in %s: %w\n%s", strings.Join(cmd.Args, " "), dir, err, &complaint)
	}
	return text, nil
}

func parse(text []byte, prerequisites ...prerequisite) (*manifests, error) {
	m := &manifests{files: map[*unstructured.Unstructured]string{}}
	for decoder := yaml.NewYAMLToJSONDecoder(bytes.NewReader(text)); ; {
		var object *unstructured.Unstructured
		if err := decoder.Decode(&object); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, fmt.Errorf("read the manifests: %w", err)
		}
		if object != nil {
			m.objects = append(m.objects, object)
		}
	}
	// The prerequisites come afterwards, because they may have the Deployment of another operator.
	if err := m.findOperator(); err != nil {
		return nil, err
	}
	for _, p := range prerequisites {
		m.objects, m.files[p.object] = append(m.objects, p.object), p.file
	}
	return m, m.findServices()
}

// as returns those fields of an object that T has. Wrong ones are left to the API server, which explains them better.
func as[T any](object *unstructured.Unstructured) (typed T) {
	_ = runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &typed)
	return typed
}

// findOperator prefers a Deployment: a DaemonSet beside it is an agent of the operator.
func (m *manifests) findOperator() error {
	if m.findWorkload("Deployment") {
		return nil
	}
	if m.findWorkload("DaemonSet") {
		m.node = simulatedNode
		return nil
	}
	return errors.New(`the manifests have no valid Deployment or DaemonSet with a container "manager": see make render`)
}

// findWorkload takes the first object of a kind that has a container "manager", and reports whether there is one.
func (m *manifests) findWorkload(kind string) bool {
	for _, object := range m.objects {
		if object.GroupVersionKind() != appsv1.SchemeGroupVersion.WithKind(kind) {
			continue
		}
		pod := as[appsv1.Deployment](object).Spec.Template // a DaemonSet has the same field
		for _, c := range pod.Spec.Containers {
			if c.Name == "manager" {
				m.namespace, m.account = object.GetNamespace(), cmp.Or(pod.Spec.ServiceAccountName, "default")
				m.labels, m.container = pod.Labels, c
				return true
			}
		}
	}
	return false
}

// findServices also checks that each webhook would reach the operator in a real cluster.
func (m *manifests) findServices() error {
	for _, object := range m.objects {
		if object.GetKind() != "Service" || object.GetNamespace() != m.namespace {
			continue
		}
		if selector := as[corev1.Service](object).Spec.Selector; len(selector) > 0 && labels.SelectorFromSet(selector).Matches(m.labels) {
			m.services = append(m.services, m.namespace+"/"+object.GetName())
		}
	}
	for _, object := range m.objects {
		for _, hook := range serviceHooks(object) {
			if service := hook.Service.Namespace + "/" + hook.Service.Name; !slices.Contains(m.services, service) {
				if file := m.files[object]; file != "" {
					return fmt.Errorf("%s: %s calls the Service %s, which nobody answers in this cluster: remove the webhook from the file",
						file, describe(object), service)
				}
				return fmt.Errorf("%s calls the Service %s, which is missing or does not select the operator's pods: see config/webhook", describe(object), service)
			}
			if m.node != "" && !strings.Contains(strings.Join(m.container.Args, " "), "--webhook-cert") {
				return errors.New("the DaemonSet lacks the flags for its webhooks: " +
					"in the patches of config/default and config/cert-manager, change kind: Deployment to kind: DaemonSet")
			}
		}
	}
	return nil
}

// serviceHooks returns those webhooks of a configuration or a CRD that call a Service.
func serviceHooks(object *unstructured.Unstructured) (all []admissionv1.WebhookClientConfig) {
	if object.GetKind() != crdKind && object.GroupVersionKind().Group != admissionv1.GroupName {
		return nil
	}
	fields := as[struct {
		Webhooks []admissionv1.ValidatingWebhook `json:"webhooks"`
		Spec     struct {
			Conversion struct {
				Webhook admissionv1.ValidatingWebhook `json:"webhook"` // has the same clientConfig
			} `json:"conversion"`
		} `json:"spec"`
	}](object)
	for _, hook := range append(fields.Webhooks, fields.Spec.Conversion.Webhook) {
		if hook.ClientConfig.Service != nil {
			all = append(all, hook.ClientConfig)
		}
	}
	return all
}

// install returns what the advice about permissions depends on.
func (m *manifests) install() (i missing.Install) {
	for _, object := range m.objects {
		i.HasClusterRole = i.HasClusterRole || object.GetKind() == "ClusterRole" && m.files[object] == ""
		if len(serviceHooks(object)) > 0 {
			i.Trusting = append(i.Trusting, object.GetName())
		}
		if object.GetKind() == "ClusterRoleBinding" {
			role, _, _ := unstructured.NestedString(object.Object, "roleRef", "name")
			i.BindsCARole = i.BindsCARole || strings.HasSuffix(role, missing.CARole)
		}
	}
	if m.flag("webhook-cert-path") == "" {
		i.CertificateSecret = m.flag("webhook-cert-secret")
	}
	return i
}

// flag returns the value of a flag in the operator's arguments, or "".
func (m *manifests) flag(name string) (value string) {
	for i, arg := range m.container.Args {
		key, given, hasValue := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		if key == name && hasValue {
			value = given
		} else if key == name && i+1 < len(m.container.Args) {
			value = m.container.Args[i+1]
		}
	}
	return value
}

func describe(object *unstructured.Unstructured) string {
	return object.GetKind() + " " + object.GetName()
}
