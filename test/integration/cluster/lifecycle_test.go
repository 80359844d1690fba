// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"fmt"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// These tests check what the simulated kubelet reports about pods. The expected reasons and
// messages are those in the source of the real kubelet. podSummary explains their notation.

// Parts of a pod's summary. The leading space keeps them from matching ContainersReady.
const (
	podIsReady    = " Ready=True"
	podIsNotReady = " Ready=False"
)

const mountVolume = "volumeMounts: [{name: v, mountPath: /v}]"

// podYAML has fields of a pod as comma-separated YAML.
type podYAML struct {
	spec      string // fields of the PodSpec
	container string // fields of the container "main", whose image is "i" by default
}

// createPod creates a pod with a generated name.
func createPod(t *testing.T, ns string, fields podYAML) *corev1.Pod {
	t.Helper()
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: ns, GenerateName: "p"}}
	container := corev1.Container{Name: "main", Image: "i"}
	harness.Must(t, yaml.UnmarshalStrict([]byte("{"+fields.spec+"}"), &pod.Spec))
	harness.Must(t, yaml.UnmarshalStrict([]byte("{"+fields.container+"}"), &container))
	pod.Spec.Containers = append(pod.Spec.Containers, container)
	create(t, pod)
	return pod
}

// podSummary describes a pod's status and events in one line, which has these parts:
//
//	phase=PHASE/REASON ip=BOOL
//	CONDITION=STATUS/REASON/MESSAGE
//	CONTAINER=REASON/MESSAGE                          if it is waiting
//	CONTAINER=REASON/EXITCODE                         if it has terminated
//	CONTAINER=running image=IMAGE restarts=N cpu=CPU  if it is running
//	event=REASON/MESSAGE
func podSummary(t *testing.T, pod *corev1.Pod) string {
	t.Helper()
	status := pod.Status
	out := fmt.Sprintf("phase=%s/%s ip=%t", status.Phase, status.Reason, status.PodIP != "")
	for _, cond := range status.Conditions {
		out += fmt.Sprintf(" %s=%s/%s/%s", cond.Type, cond.Status, cond.Reason, cond.Message)
	}

	for _, s := range slices.Concat(status.InitContainerStatuses, status.ContainerStatuses) {
		switch state := s.State; {
		case state.Waiting != nil:
			out += fmt.Sprintf(" %s=%s/%s", s.Name, state.Waiting.Reason, state.Waiting.Message)
		case state.Terminated != nil:
			out += fmt.Sprintf(" %s=%s/%d", s.Name, state.Terminated.Reason, state.Terminated.ExitCode)
		default:
			out += fmt.Sprintf(" %s=running image=%s restarts=%d cpu=%s",
				s.Name, s.Image, s.RestartCount, s.Resources.Requests.Cpu())
		}
	}

	var events corev1.EventList
	aboutPod := client.MatchingFields{"involvedObject.name": pod.Name}
	harness.Must(t, c.List(t.Context(), &events, client.InNamespace(pod.Namespace), aboutPod))
	for _, event := range events.Items {
		out += fmt.Sprintf(" event=%s/%s", event.Reason, event.Message)
	}
	return out
}

// awaitPodSummary reads a pod until its podSummary contains all parts.
func awaitPodSummary(t *testing.T, pod *corev1.Pod, parts ...string) {
	t.Helper()
	eventually(t, "the summary of pod "+pod.Name, func() error {
		if err := reload(t, pod); err != nil {
			return err
		}
		return checkContainsAll(podSummary(t, pod), parts...)
	})
}

// configReference is one way for a pod to refer to the Secret or ConfigMap "x", or to its key "k".
type configReference struct {
	kind string // "secret" or "configmap"
	// Either env or volume is set. In both, %t stands for the value of "optional".
	env, volume    string
	wantWithoutKey string // the message if only the key is missing; empty if none is needed
}

// pod returns the fields of a pod that has this reference.
func (r configReference) pod(optional bool) podYAML {
	if r.volume == "" {
		return podYAML{container: fmt.Sprintf(r.env, optional)}
	}
	source := fmt.Sprintf(r.volume, optional)
	return podYAML{spec: "volumes: [{name: v, " + source + "}]", container: mountVolume}
}

// wantWithoutObject returns parts of the summary of a pod that waits for the object.
func (r configReference) wantWithoutObject() []string {
	notFound := r.kind + ` "x" not found`
	if r.volume == "" {
		return []string{
			"phase=Pending", podIsNotReady, "ip=true",
			"main=CreateContainerConfigError/" + notFound, "event=Failed/Error: " + notFound,
		}
	}
	return []string{
		"phase=Pending", podIsNotReady, "ip=false",
		"main=ContainerCreating", "PodReadyToStartContainers=False",
		`event=FailedMount/MountVolume.SetUp failed for volume "v" : ` + notFound,
	}
}

var configReferences = map[string]configReference{
	"envFrom a Secret":    {kind: "secret", env: "envFrom: [{secretRef: {name: x, optional: %t}}]"},
	"envFrom a ConfigMap": {kind: "configmap", env: "envFrom: [{configMapRef: {name: x, optional: %t}}]"},
	"variable from a Secret": {
		kind:           "secret",
		env:            "env: [{name: A, valueFrom: {secretKeyRef: {name: x, key: k, optional: %t}}}]",
		wantWithoutKey: "couldn't find key k in Secret test-",
	},
	"variable from a ConfigMap": {
		kind:           "configmap",
		env:            "env: [{name: A, valueFrom: {configMapKeyRef: {name: x, key: k, optional: %t}}}]",
		wantWithoutKey: "couldn't find key k in ConfigMap test-",
	},
	"Secret volume": {
		kind:           "secret",
		volume:         "secret: {secretName: x, items: [{key: k, path: p}], optional: %t}",
		wantWithoutKey: "references non-existent secret key: k",
	},
	"ConfigMap volume": {
		kind:           "configmap",
		volume:         "configMap: {name: x, items: [{key: k, path: p}], optional: %t}",
		wantWithoutKey: "configmap references non-existent config key: k",
	},
	"projected Secret": {
		kind:   "secret",
		volume: "projected: {sources: [{secret: {name: x, optional: %t}}]}",
	},
	"projected ConfigMap": {
		kind:           "configmap",
		volume:         "projected: {sources: [{configMap: {name: x, items: [{key: k, path: p}], optional: %t}}]}",
		wantWithoutKey: "configmap references non-existent config key: k",
	},
}

// A pod starts only when the objects and keys that it refers to exist, unless they are optional.
func TestPodsWaitForSecretsAndConfigMaps(t *testing.T) {
	t.Parallel()
	const optional, required = true, false
	for name, reference := range configReferences {
		t.Run(name, func(t *testing.T) {
			ns := namespace(t)

			// The object is missing.
			pod := createPod(t, ns, reference.pod(required))
			awaitPodSummary(t, createPod(t, ns, reference.pod(optional)), podIsReady)
			awaitPodSummary(t, pod, reference.wantWithoutObject()...)

			// The object exists, at first without the key.
			var config client.Object = &corev1.Secret{ObjectMeta: objectMeta(ns, "x")}
			if reference.kind == "configmap" {
				config = &corev1.ConfigMap{ObjectMeta: objectMeta(ns, "x")}
			}
			create(t, config)
			if reference.wantWithoutKey != "" {
				awaitPodSummary(t, createPod(t, ns, reference.pod(optional)), podIsReady)
				awaitPodSummary(t, pod, "phase=Pending", reference.wantWithoutKey)
				addKey := client.RawPatch(types.MergePatchType, []byte(`{"data":{"k":""}}`))
				harness.Must(t, c.Patch(t.Context(), config, addKey))
			}
			awaitPodSummary(t, pod, podIsReady, "main=running image=i restarts=0")

			// A running pod no longer needs the object. The deadline only serves to make a new
			// generation, which shows when the kubelet has looked at the pod again.
			harness.Must(t, c.Delete(t.Context(), config))
			patch(t, pod, func() { pod.Spec.ActiveDeadlineSeconds = new(int64(3600)) })
			awaitObject(t, pod, "the kubelet has seen the change", func() bool {
				return pod.Status.ObservedGeneration == pod.Generation
			})
			awaitPodSummary(t, pod, podIsReady, "main=running image=i restarts=0")
		})
	}
}

// needsAbsentSecret keeps a container from starting.
const needsAbsentSecret = "envFrom: [{secretRef: {name: absent}}]"

var podLifeCycleCases = map[string]struct {
	spec, container string   // see podYAML
	want            []string // parts of the pod's summary
}{
	"init containers run in order": {
		spec: `initContainers: [
			{name: a, image: i}, {name: b, image: i, ` + needsAbsentSecret + `}, {name: c, image: i}]`,
		want: []string{
			"phase=Pending", "a=Completed", "b=CreateContainerConfigError",
			"c=PodInitializing", "main=PodInitializing",
			"Initialized=False/ContainersNotInitialized/containers with incomplete status: [b c]",
		},
	},
	"sidecar waits": {
		spec: "initContainers: [{name: s, image: i, restartPolicy: Always, " + needsAbsentSecret + "}]",
		want: []string{"Initialized=False", "main=PodInitializing", "unready status: [s main]"},
	},
	"one of two containers waits": {
		spec:      "containers: [{name: a, image: i}]",
		container: needsAbsentSecret,
		want:      []string{"phase=Pending", "a=running", "Initialized=True"},
	},
	"unused volume": {
		spec: "volumes: [{name: v, secret: {secretName: absent}}]",
		want: []string{podIsReady},
	},
	"root certificate": {
		spec:      "volumes: [{name: v, configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: p}]}}]",
		container: mountVolume,
		want:      []string{podIsReady},
	},
	"invalid image": {
		container: "image: 'example.com/app:'",
		want:      []string{"phase=Pending", "main=InvalidImageName", "event=InspectFailed"},
	},
	"root user": {
		spec:      "securityContext: {runAsNonRoot: true}",
		container: "securityContext: {runAsUser: 0}",
		want:      []string{"main=CreateContainerConfigError/container's runAsUser breaks non-root policy"},
	},
	"readiness probe on a declared port": {
		container: "readinessProbe: {httpGet: {port: web}}, ports: [{name: web, containerPort: 80}]",
		want:      []string{podIsReady},
	},
	"readiness probe on an unknown port": {
		container: "readinessProbe: {httpGet: {port: web}}",
		want:      []string{"phase=Running", "ContainersReady=False", "event=Unhealthy"},
	},
	"startup probe on an unknown port": {
		container: "startupProbe: {tcpSocket: {port: web}}",
		want:      []string{"phase=Running", "ContainersReady=False", "event=Unhealthy"},
	},
	"deadline": { // 143 is the exit code after SIGTERM
		spec: "activeDeadlineSeconds: 1",
		want: []string{"phase=Failed/DeadlineExceeded", "main=Error/143", "PodReadyToStartContainers=False"},
	},
	"named node": {
		spec: "nodeName: node-1",
		want: []string{"PodScheduled=True", "phase=Running"},
	},
	"wrong node": {
		spec: "nodeName: node-1, nodeSelector: {a: b}",
		want: []string{"phase=Failed/NodeAffinity"},
	},
	"small node": {
		spec:      "nodeName: node-1",
		container: "resources: {requests: {cpu: 2000}}",
		want:      []string{"phase=Failed/OutOfcpu"},
	},
	"wrong operating system": {
		spec: "os: {name: windows}",
		want: []string{"phase=Failed/PodOSNotSupported"},
	},
}

// A pod starts, waits or fails as it would on a real node.
func TestPodLifeCycle(t *testing.T) {
	t.Parallel()
	ns := namespace(t)
	for name, tc := range podLifeCycleCases {
		t.Run(name, func(t *testing.T) {
			pod := createPod(t, ns, podYAML{spec: tc.spec, container: tc.container})
			awaitPodSummary(t, pod, tc.want...)
		})
	}

	t.Run("deleted while it waits", func(t *testing.T) {
		pod := createPod(t, ns, podYAML{spec: "initContainers: [{name: a, image: i, " + needsAbsentSecret + "}]"})
		awaitPodSummary(t, pod, "Initialized=False")
		patch(t, pod, func() { pod.Finalizers = []string{"example.com/keep"} })

		harness.Must(t, c.Delete(t.Context(), pod))

		awaitPodSummary(t, pod,
			"phase=Failed", "a=ContainerStatusUnknown/137", "main=PodInitializing", "Initialized=False")
		patch(t, pod, func() { pod.Finalizers = nil })
	})

	t.Run("claim on a named node", func(t *testing.T) {
		pod := createPod(t, ns, podYAML{
			spec:      "nodeName: node-1, volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]",
			container: mountVolume,
		})
		awaitPodSummary(t, pod, "main=ContainerCreating", "event=FailedMount")

		create(t, newPVC(ns))

		awaitPodSummary(t, pod, podIsReady)
	})
}

// A resize restarts a container only if its resizePolicy says so. A new image always restarts it.
func TestChangedContainersRestart(t *testing.T) {
	t.Parallel()
	ns := namespace(t)
	restartsByPolicy := map[string]int{"NotRequired": 0, "RestartContainer": 1}
	for policy, restarts := range restartsByPolicy {
		t.Run(policy, func(t *testing.T) {
			resizePolicy := "resizePolicy: [{resourceName: cpu, restartPolicy: " + policy + "}]"
			pod := createPod(t, ns, podYAML{container: "resources: {requests: {cpu: 1}}, " + resizePolicy})
			awaitPodSummary(t, pod, "main=running image=i restarts=0 cpu=1")

			pod.Spec.Containers[0].Resources.Requests["cpu"] = resource.MustParse("2")
			harness.Must(t, c.SubResource("resize").Update(t.Context(), pod))
			awaitPodSummary(t, pod, fmt.Sprintf("main=running image=i restarts=%d cpu=2", restarts))

			patch(t, pod, func() { pod.Spec.Containers[0].Image = "j" })
			awaitPodSummary(t, pod, fmt.Sprintf("main=running image=j restarts=%d cpu=2", restarts+1), podIsReady)
		})
	}
}
