// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The steps of an administrator, as arguments for kubectl. KIND stands for the workload's kind.
const (
	undo          = "rollout undo KIND/web"
	limitTo1Gi    = "set resources KIND/web -c main --limits memory=1Gi"
	limitTo128Mi  = "set resources KIND/web -c main --limits memory=128Mi"
	addToleration = `patch KIND/web -p {"spec":{"template":{"spec":{"tolerations":[{"key":"spot","operator":"Exists"}]}}}}`
	addAgent      = `patch KIND/web -p {"spec":{"template":{"spec":{"containers":[{"name":"agent","image":"agent:1"}]}}}}`
	updateAgent   = "set image KIND/web agent=agent:2"
	toRevision2   = undo + " --to-revision 2"
)

// What describePods returns for the releases of webPods.
const (
	firstRelease  = "$LEGACY main=web:1 proxy=proxy:1 volume=cache"
	secondRelease = "main=web:2"
)

// webPods returns the operator's pod template. Release 2 has a new image, and has lost a variable, a
// sidecar and a volume. The release "smaller" has lost them too, but keeps the image.
func webPods(release string) corev1.PodTemplateSpec {
	pods := template("web", map[string]string{"tuning": "default"})
	main := corev1.Container{Name: "main", Image: "web:1"}
	switch release {
	case "1":
		main.Env = []corev1.EnvVar{{Name: "LEGACY", Value: "true"}}
		main.VolumeMounts = []corev1.VolumeMount{{Name: "cache", MountPath: "/cache"}}
		pods.Spec.Volumes = []corev1.Volume{{Name: "cache", EmptyDir: &corev1.EmptyDirVolumeSource{}}}
		pods.Spec.Containers = []corev1.Container{main, {Name: "proxy", Image: "proxy:1"}}
		return pods
	case "2":
		main.Image = "web:2"
	}
	pods.Spec.Containers = []corev1.Container{main}
	return pods
}

// webWorkload returns the operator's workload of the given kind, and a pointer to its pod template.
func webWorkload(kind, namespace, release string) (client.Object, *corev1.PodTemplateSpec) {
	name, pods := objectMeta(namespace, "web"), webPods(release)
	switch kind {
	case "statefulset":
		set := &appsv1.StatefulSet{ObjectMeta: name, Spec: appsv1.StatefulSetSpec{Selector: selector("web"), Template: pods}}
		return set, &set.Spec.Template
	case "daemonset":
		set := &appsv1.DaemonSet{ObjectMeta: name, Spec: appsv1.DaemonSetSpec{Selector: selector("web"), Template: pods}}
		return set, &set.Spec.Template
	}

	if release == "1" {
		name.Annotations = map[string]string{"legacy": "true"} // an undo of a Deployment restores these too
	}
	d := &appsv1.Deployment{ObjectMeta: name, Spec: appsv1.DeploymentSpec{Selector: selector("web"), Template: pods}}
	return d, &d.Spec.Template
}

// describePods returns the parts of a template that the tests change, in alphabetical order.
func describePods(pods *corev1.PodTemplateSpec) string {
	var parts []string
	for _, container := range pods.Spec.Containers {
		parts = append(parts, container.Name+"="+container.Image)
		for _, variable := range container.Env {
			parts = append(parts, "$"+variable.Name)
		}
		if limit := container.Resources.Limits.Memory(); !limit.IsZero() {
			parts = append(parts, "memory="+limit.String())
		}
		if probe := container.LivenessProbe; probe != nil && probe.TCPSocket != nil {
			parts = append(parts, "probe=tcp")
		}
	}
	for _, volume := range pods.Spec.Volumes {
		parts = append(parts, "volume="+volume.Name)
	}
	for _, toleration := range pods.Spec.Tolerations {
		parts = append(parts, "toleration="+toleration.Key)
	}
	slices.Sort(parts)
	return strings.Join(parts, " ")
}

// An undo of the operator's change is reverted as a whole, while an administrator's own additions, and
// undos of those, stay.
func TestRolloutUndo(t *testing.T) {
	t.Parallel()
	tune := func(value, memory string) string {
		return fmt.Sprintf(`patch KIND/web -p {"spec":{"template":{"metadata":{"annotations":{"tuning":%q}},`+
			`"spec":{"containers":[{"name":"main","resources":{"limits":{"memory":%q}}}]}}}}`, value, memory)
	}
	probe := func(handlers string) string {
		return `patch KIND/web -p {"spec":{"template":{"spec":{"containers":[{"name":"main","livenessProbe":{` + handlers + `}}]}}}}`
	}

	for name, test := range map[string]struct {
		kind  string   // by default a Deployment
		steps []string // "release NAME", or the arguments of kubectl
		want  string
	}{
		"a Deployment":  {steps: []string{"release 2", undo}, want: secondRelease},
		"a StatefulSet": {kind: "statefulset", steps: []string{"release 2", undo}, want: secondRelease},
		"a DaemonSet":   {kind: "daemonset", steps: []string{"release 2", undo}, want: secondRelease},
		"twice":         {steps: []string{"release 2", undo, "release 1", "release 2", undo}, want: secondRelease},
		"beside their additions": {
			steps: []string{addToleration, addAgent, "release 2", undo},
			want:  "agent=agent:1 main=web:2 toleration=spot",
		},
		"after an undo of their limit": {
			steps: []string{limitTo1Gi, limitTo128Mi, undo, "release 2", undo},
			want:  "main=web:2 memory=1Gi",
		},
		"after an undo of their sidecar's image": {
			steps: []string{addAgent, updateAgent, undo, "release 2", undo},
			want:  "agent=agent:1 main=web:2",
		},

		// One undo reverts both the release and an edit of theirs, whose older value must stay.
		"of both the release and their limit": {
			steps: []string{limitTo1Gi, "release 2", limitTo128Mi, toRevision2},
			want:  "main=web:2 memory=1Gi",
		},
		"of both the release and their toleration": {
			steps: []string{addToleration, "release 2", strings.Replace(addToleration, "spot", "gpu", 1), toRevision2},
			want:  "main=web:2 toleration=spot",
		},
		"of both the release and their probe's handler": {
			steps: []string{probe(`"tcpSocket":{"port":80}`), "release 2", probe(`"tcpSocket":null,"grpc":{"port":80}`), toRevision2},
			want:  "main=web:2 probe=tcp",
		},
		"of both the release and their sidecar's image": {
			steps: []string{addAgent, updateAgent, "release 2", toRevision2},
			want:  "agent=agent:1 main=web:2",
		},

		// None of these may be taken for an undo of the operator's change.
		"of their limit": {
			steps: []string{"release 2", limitTo1Gi, limitTo128Mi, undo},
			want:  "main=web:2 memory=1Gi",
		},
		"of their sidecar's image": {
			steps: []string{"release 2", addAgent, updateAgent, undo},
			want:  "agent=agent:1 main=web:2",
		},
		"of their limit and an Initial field": {
			steps: []string{"release 2", tune("a", "1Gi"), tune("b", "128Mi"), undo},
			want:  "main=web:2 memory=1Gi",
		},
		"an edit of the operator's image is no undo": {
			steps: []string{"release 2", "set env KIND/web DEBUG=true", "set image KIND/web main=web:0"},
			want:  "$DEBUG main=web:2",
		},

		// This cannot be reverted safely, so the administrator has to remove the rest.
		"that changes no field of the operator": {steps: []string{"release smaller", undo}, want: firstRelease},
	} {
		t.Run(name, func(t *testing.T) {
			kind := cmp.Or(test.kind, "deployment")
			f := startReleases(t, func(namespace, release string) []client.Object {
				workload, _ := webWorkload(kind, namespace, release)
				return []client.Object{keep.With(workload, keep.Initial("spec.template.metadata.annotations.tuning"))}
			})
			stored, pods := webWorkload(kind, f.site.Namespace, "")
			f.awaitReconciled(stored)

			for _, step := range test.steps {
				if release, isRelease := strings.CutPrefix(step, "release "); isRelease {
					f.release(release)
				} else {
					f.kubectl(strings.ReplaceAll(step, "KIND", kind))
				}
				f.awaitReconciled(stored)
			}

			expect.Equal(t, "the pod template", describePods(pods), test.want)
		})
	}
}

// The server would keep the old pod of an ordered rollout, but Recreate deletes it. The status must not
// ask a person to do that.
func TestRecreatedStatefulSetGetsNoAdviceToDeleteAPod(t *testing.T) {
	f := startReleases(t, func(namespace, release string) []client.Object {
		set, pods := webWorkload("statefulset", namespace, release)
		set.(*appsv1.StatefulSet).Spec.UpdateStrategy.Type = "Recreate"
		if release == "1" {
			pods.Annotations[simulate] = "not-ready"
		}
		return []client.Object{set}
	})
	pod := &corev1.Pod{ObjectMeta: f.objectMeta("web-0")}
	f.awaitObject(pod, "runs", func() bool { return pod.Status.Phase == corev1.PodRunning })
	f.mergePatch(pod, `{"metadata":{"finalizers":["example.com/hold"]}}`)

	f.release("2")

	f.awaitTerminating(pod)
	f.awaitCondition("Reconciling", "0 of 1 pods are up to date")
	for _, condition := range f.site.Status.Conditions {
		if strings.Contains(condition.Message, "delete") {
			t.Errorf("%s has the message %q, want no advice to delete a pod", condition.Type, condition.Message)
		}
	}

	f.mergePatch(pod, `{"metadata":{"finalizers":null}}`)
	f.awaitCondition("Ready", "")
}
