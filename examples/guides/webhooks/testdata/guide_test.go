// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package e2e

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/client"
)

func TestGuideInjector(t *testing.T) {
	operator := start(t, corev1.AddToScheme)
	sample := &corev1.Pod{}
	must(t, yaml.UnmarshalStrict([]byte(`metadata: {namespace: default, generateName: app-}
spec:
  securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
  containers: [{name: app, image: app, securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}}]`), sample))

	t.Run("injector", func(t *testing.T) {
		pod := sample.DeepCopy()
		pod.Labels = map[string]string{"mesh/inject": "true"}
		for range 2 { // the second request has the sidecar already
			must(t, operator.Create(t.Context(), pod, client.DryRunAll))
			if len(pod.Spec.InitContainers) != 1 {
				t.Fatalf("got the init containers %v, want one sidecar", pod.Spec.InitContainers)
			}
		}
	})

	t.Run("label on an existing pod", func(t *testing.T) {
		pod := sample.DeepCopy()
		must(t, operator.Create(t.Context(), pod))
		patch := client.MergeFrom(pod.DeepCopy())
		pod.Labels = map[string]string{"mesh/inject": "true"}
		must(t, operator.Patch(t.Context(), pod, patch))
		if len(pod.Spec.InitContainers) != 0 {
			t.Errorf("got the init containers %v, want none", pod.Spec.InitContainers)
		}
	})

	t.Run("restricted namespace with a quota", func(t *testing.T) {
		// A quota is in force once it has a status.
		quota := &corev1.ResourceQuota{}
		must(t, operator.Get(t.Context(), client.ObjectKey{Namespace: "strict", Name: "compute"}, quota))
		patch := client.MergeFrom(quota.DeepCopy())
		quota.Status.Hard = quota.Spec.Hard
		quota.Status.Used = corev1.ResourceList{"requests.cpu": {}, "requests.memory": {}, "limits.cpu": {}, "limits.memory": {}}
		must(t, operator.Status().Patch(t.Context(), quota, patch))
		operator.Eventually(t, func() error {
			pod := sample.DeepCopy()
			pod.Namespace = "strict"
			return answer(operator.Create(t.Context(), pod, client.DryRunAll), "must specify limits.cpu")
		})
		pod := newPod(t, operator, "strict")
		pod.Labels = map[string]string{"mesh/inject": "true"}
		must(t, operator.Create(t.Context(), pod))
		if len(pod.Spec.InitContainers) != 1 {
			t.Errorf("got the init containers %v, want one sidecar", pod.Spec.InitContainers)
		}
	})

	t.Run("defaulter that reads the namespace", func(t *testing.T) {
		wantClass(t, operator, "strict", "example.com/strict")
		wantClass(t, operator, "default", "")
	})

	t.Run("outage", func(t *testing.T) {
		operator.Stop(t)
		for namespace, exempt := range map[string]bool{"default": false, "kube-system": true, "mesh-system": true} {
			pod := sample.DeepCopy()
			pod.Namespace, pod.Labels = namespace, map[string]string{"mesh/inject": "true"}
			account := client.ObjectKey{Namespace: namespace, Name: "default"}
			operator.Eventually(t, func() error { return operator.Get(t.Context(), account, &corev1.ServiceAccount{}) })
			err := operator.Create(t.Context(), pod)
			if (err == nil) != exempt {
				t.Errorf("create a pod in %s: %v", namespace, err)
			}
		}
	})
}

func TestGuideValidator(t *testing.T) {
	operator := start(t, appsv1.AddToScheme)
	sample := &appsv1.Deployment{}
	must(t, yaml.UnmarshalStrict([]byte(`metadata: {namespace: default, name: app}
spec:
  selector: {matchLabels: {app: a}}
  template: {metadata: {labels: {app: a}}, spec: {containers: [{name: app, image: app}]}}`), sample))

	t.Run("validator", func(t *testing.T) {
		obj := sample.DeepCopy()
		err := operator.Create(t.Context(), obj, client.DryRunAll)
		if err == nil || !strings.Contains(err.Error(), "add the label team") {
			t.Errorf("got %v, want a denial", err)
		}
		obj.Labels = map[string]string{"team": "shop"}
		must(t, operator.Create(t.Context(), obj, client.DryRunAll))
	})

	t.Run("older Deployment without the label", func(t *testing.T) {
		obj := &appsv1.Deployment{ObjectMeta: older}
		must(t, operator.Patch(t.Context(), obj, patchOf(t, "metadata: {labels: {a: b}}")))
		must(t, answer(operator.Patch(t.Context(), obj, patchOf(t, hostNetwork)), "hostNetwork"))
	})
}
