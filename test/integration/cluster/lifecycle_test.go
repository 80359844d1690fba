// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// The reasons and messages in this file are those in the source of the kubelet.

const isReady = " Ready=True"

// podOf creates a pod from the fields of its spec and of its container "main", in YAML.
func podOf(t *testing.T, ns, spec, main string) *corev1.Pod {
	t.Helper()
	p := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: ns, GenerateName: "p"}}
	container := corev1.Container{Name: "main", Image: "i"}
	must(t, yaml.UnmarshalStrict([]byte("{"+spec+"}"), &p.Spec))
	must(t, yaml.UnmarshalStrict([]byte("{"+main+"}"), &container))
	p.Spec.Containers = append(p.Spec.Containers, container)
	create(t, p)
	return p
}

var must = harness.Must

// shows waits until the description of an object contains all texts.
func shows(t *testing.T, o client.Object, describe func() string, texts ...string) {
	t.Helper()
	eventually(t, o.GetName(), func() error {
		if err := c.Get(t.Context(), client.ObjectKeyFromObject(o), o); err != nil {
			return err
		}
		got := describe()
		for _, text := range texts {
			if !strings.Contains(got, text) {
				return fmt.Errorf("no %q in %s", text, got)
			}
		}
		return nil
	})
}

// podShows waits until the status and the events of a pod contain all texts.
func podShows(t *testing.T, p *corev1.Pod, texts ...string) {
	t.Helper()
	shows(t, p, func() string {
		out := fmt.Sprintf("phase=%s/%s ip=%t", p.Status.Phase, p.Status.Reason, p.Status.PodIP != "")
		for _, c := range p.Status.Conditions {
			out += fmt.Sprintf(" %s=%s/%s/%s", c.Type, c.Status, c.Reason, c.Message)
		}
		for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
			switch state := s.State; {
			case state.Waiting != nil:
				out += fmt.Sprintf(" %s=%s/%s", s.Name, state.Waiting.Reason, state.Waiting.Message)
			case state.Terminated != nil:
				out += fmt.Sprintf(" %s=%s/%d", s.Name, state.Terminated.Reason, state.Terminated.ExitCode)
			default:
				out += fmt.Sprintf(" %s=running/%s/%d/%s", s.Name, s.Image, s.RestartCount, s.Resources.Requests.Cpu())
			}
		}
		var events corev1.EventList
		must(t, c.List(t.Context(), &events, client.InNamespace(p.Namespace), client.MatchingFields{"involvedObject.name": p.Name}))
		for _, e := range events.Items {
			out += fmt.Sprintf(" event=%s/%s", e.Reason, e.Message)
		}
		return out
	}, texts...)
}

func TestPodsWaitForSecretsAndConfigMaps(t *testing.T) {
	t.Parallel()
	const secretKey, mapKey = "references non-existent secret key: k", "configmap references non-existent config key: k"
	for _, tc := range []struct{ kind, env, volume, noKey string }{
		{"secret", "envFrom: [{secretRef: {name: x, optional: ?}}]", "", ""},
		{"configmap", "envFrom: [{configMapRef: {name: x, optional: ?}}]", "", ""},
		{"secret", "env: [{name: A, valueFrom: {secretKeyRef: {name: x, key: k, optional: ?}}}]", "", "couldn't find key k in Secret test-"},
		{"configmap", "env: [{name: A, valueFrom: {configMapKeyRef: {name: x, key: k, optional: ?}}}]", "", "couldn't find key k in ConfigMap test-"},
		{"secret", "", "secret: {secretName: x, items: [{key: k, path: p}], optional: ?}", secretKey},
		{"configmap", "", "configMap: {name: x, items: [{key: k, path: p}], optional: ?}", mapKey},
		{"secret", "", "projected: {sources: [{secret: {name: x, optional: ?}}]}", ""},
		{"configmap", "", "projected: {sources: [{configMap: {name: x, items: [{key: k, path: p}], optional: ?}}]}", mapKey},
	} {
		t.Run(tc.env+tc.volume, func(t *testing.T) {
			meta, missing := metav1.ObjectMeta{Namespace: namespace(t), Name: "x"}, tc.kind+` "x" not found`
			spec, main := "", tc.env
			want := []string{"main=CreateContainerConfigError/" + missing, "ip=true", "event=Failed/Error: " + missing}
			if tc.volume != "" {
				spec, main = "volumes: [{name: v, "+tc.volume+"}]", "volumeMounts: [{name: v, mountPath: /v}]"
				want = []string{"main=ContainerCreating", "ip=false", "PodReadyToStartContainers=False",
					`event=FailedMount/MountVolume.SetUp failed for volume "v" : ` + missing}
			}
			pod := func(optional string) *corev1.Pod {
				return podOf(t, meta.Namespace, strings.ReplaceAll(spec, "?", optional), strings.ReplaceAll(main, "?", optional))
			}
			p := pod("false")
			podShows(t, pod("true"), isReady)
			podShows(t, p, append(want, "phase=Pending", " Ready=False")...)

			secret, configMap := &corev1.Secret{ObjectMeta: meta}, &corev1.ConfigMap{ObjectMeta: meta}
			o := map[string]client.Object{"secret": secret, "configmap": configMap}[tc.kind]
			create(t, o)
			if tc.noKey != "" {
				podShows(t, pod("true"), isReady)
				podShows(t, p, "phase=Pending", tc.noKey)
				patch(t, o, func() { secret.StringData, configMap.Data = map[string]string{"k": ""}, map[string]string{"k": ""} })
			}
			podShows(t, p, isReady, "main=running/i/0")

			// What runs does not need the object. The deadline makes a new generation, for which the kubelet reports.
			must(t, c.Delete(t.Context(), o))
			patch(t, p, func() { p.Spec.ActiveDeadlineSeconds = new(int64(3600)) })
			shows(t, p, func() string { return fmt.Sprint(p.Status.ObservedGeneration == p.Generation) }, "true")
			podShows(t, p, isReady, "main=running/i/0")
		})
	}
}

func TestPodLifeCycle(t *testing.T) {
	t.Parallel()
	const needy, mount = "envFrom: [{secretRef: {name: absent}}]", "volumeMounts: [{name: v, mountPath: /v}]"
	ns := namespace(t)
	for name, tc := range map[string]struct{ spec, main, want string }{
		"init containers run in order": {"initContainers: [{name: a, image: i}, {name: b, image: i, " + needy + "}, {name: c, image: i}]", "",
			"phase=Pending, a=Completed, b=CreateContainerConfigError, c=PodInitializing, main=PodInitializing, " +
				"Initialized=False/ContainersNotInitialized/containers with incomplete status: [b c]"},
		"sidecar waits": {"initContainers: [{name: s, image: i, restartPolicy: Always, " + needy + "}]", "",
			"Initialized=False, main=PodInitializing, unready status: [s main]"},
		"one of two waits": {"containers: [{name: a, image: i}]", needy, "phase=Pending, a=running, Initialized=True"},
		"unused volume":    {"volumes: [{name: v, secret: {secretName: absent}}]", "", isReady},
		"root certificate": {"volumes: [{name: v, configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: p}]}}]", mount, isReady},
		"invalid image":    {"", "image: 'example.com/app:'", "phase=Pending, main=InvalidImageName, event=InspectFailed"},
		"root user":        {"securityContext: {runAsNonRoot: true}", "securityContext: {runAsUser: 0}", "main=CreateContainerConfigError/container's runAsUser breaks non-root policy"},
		"probe's port":     {"", "readinessProbe: {httpGet: {port: web}}, ports: [{name: web, containerPort: 80}]", isReady},
		"no probe's port":  {"", "readinessProbe: {httpGet: {port: web}}", "phase=Running, ContainersReady=False, event=Unhealthy"},
		"no startup port":  {"", "startupProbe: {tcpSocket: {port: web}}", "phase=Running, ContainersReady=False, event=Unhealthy"},
		"deadline":         {"activeDeadlineSeconds: 1", "", "phase=Failed/DeadlineExceeded, main=Error/143, PodReadyToStartContainers=False"},
		"named node":       {"nodeName: node-1", "", "PodScheduled=True, phase=Running"},
		"wrong node":       {"nodeName: node-1, nodeSelector: {a: b}", "", "phase=Failed/NodeAffinity"},
		"small node":       {"nodeName: node-1", "resources: {requests: {cpu: 2000}}", "phase=Failed/OutOfcpu"},
		"wrong system":     {"os: {name: windows}", "", "phase=Failed/PodOSNotSupported"},
	} {
		t.Run(name, func(t *testing.T) { podShows(t, podOf(t, ns, tc.spec, tc.main), strings.Split(tc.want, ", ")...) })
	}
	t.Run("deleted while it waits", func(t *testing.T) {
		p := podOf(t, ns, "initContainers: [{name: a, image: i, "+needy+"}]", "")
		podShows(t, p, "Initialized=False")
		patch(t, p, func() { p.Finalizers = []string{"example.com/keep"} })
		must(t, c.Delete(t.Context(), p))
		podShows(t, p, "phase=Failed", "a=ContainerStatusUnknown/137", "main=PodInitializing", "Initialized=False")
		patch(t, p, func() { p.Finalizers = nil })
	})
	t.Run("claim on a named node", func(t *testing.T) {
		p := podOf(t, ns, "nodeName: node-1, volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]", mount)
		podShows(t, p, "main=ContainerCreating", "event=FailedMount")
		create(t, claim(ns))
		podShows(t, p, isReady)
	})
}

func TestChangedContainersRestart(t *testing.T) {
	t.Parallel()
	ns := namespace(t)
	for policy, restarts := range map[string]int{"NotRequired": 0, "RestartContainer": 1} {
		t.Run(policy, func(t *testing.T) {
			p := podOf(t, ns, "", "resources: {requests: {cpu: 1}}, resizePolicy: [{resourceName: cpu, restartPolicy: "+policy+"}]")
			podShows(t, p, "main=running/i/0/1")
			p.Spec.Containers[0].Resources.Requests["cpu"] = resource.MustParse("2")
			must(t, c.SubResource("resize").Update(t.Context(), p))
			podShows(t, p, fmt.Sprintf("main=running/i/%d/2", restarts))
			patch(t, p, func() { p.Spec.Containers[0].Image = "j" })
			podShows(t, p, fmt.Sprintf("main=running/j/%d/2", restarts+1), isReady)
		})
	}
}
