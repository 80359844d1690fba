// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package fake_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests check that an option has the same effect in each method that accepts it.

// selectablePod returns a Pod that has its name in its labels and in each selectable field.
func selectablePod(name string) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name, Labels: labels.Set{"app": name, name: ""}},
		Spec: corev1.PodSpec{
			NodeName:           "node-" + name,
			RestartPolicy:      corev1.RestartPolicy("policy-" + name),
			SchedulerName:      "scheduler-" + name,
			ServiceAccountName: "account-" + name,
		},
		Status: corev1.PodStatus{Phase: corev1.PodPhase("phase-" + name), PodIP: "ip-" + name},
	}
}

func listPodNames(t *testing.T, c client.Client, options ...client.ListOption) (names []string) {
	t.Helper()
	var list corev1.PodList
	if err := c.List(t.Context(), &list, options...); err != nil {
		t.Fatal(err)
	}
	for _, pod := range list.Items {
		names = append(names, pod.Name)
	}
	return names
}

// Each selector chooses among the Pods "a", "b" and "c".
func TestEachSelectorInListWatchAndDeleteAllOf(t *testing.T) {
	onlyB := []string{"b"}
	tests := map[string]struct {
		selector client.ListOption
		want     []string
	}{
		"label keys":     {selector: client.HasLabels{"app", "b"}, want: onlyB},
		"label value":    {selector: client.MatchingLabels{"app": "b"}, want: onlyB},
		"node":           {selector: client.MatchingFields{"spec.nodeName": "node-b"}, want: onlyB},
		"restart policy": {selector: client.MatchingFields{"spec.restartPolicy": "policy-b"}, want: onlyB},
		"scheduler":      {selector: client.MatchingFields{"spec.schedulerName": "scheduler-b"}, want: onlyB},
		"account":        {selector: client.MatchingFields{"spec.serviceAccountName": "account-b"}, want: onlyB},
		"phase":          {selector: client.MatchingFields{"status.phase": "phase-b"}, want: onlyB},
		"IP":             {selector: client.MatchingFields{"status.podIP": "ip-b"}, want: onlyB},
		"name and namespace": {
			selector: client.MatchingFields{"metadata.name": "b", "metadata.namespace": "ns"},
			want:     onlyB,
		},
		"raw field selector": {
			selector: &client.ListOptions{Raw: &metav1.ListOptions{FieldSelector: "metadata.name!=a,metadata.name!=c"}},
			want:     onlyB,
		},
		"raw label selector": {
			selector: &client.ListOptions{Raw: &metav1.ListOptions{LabelSelector: "app in (b,c)"}},
			want:     []string{"b", "c"},
		},
		"label selector overrides the raw one": {
			selector: &client.ListOptions{
				LabelSelector: labels.Set{"app": "b"}.AsSelector(),
				Raw:           &metav1.ListOptions{LabelSelector: "a"},
			},
			want: onlyB,
		},
		"nil label selector": {selector: client.MatchingLabelsSelector{}, want: nil},
		"nil field selector": {selector: client.MatchingFieldsSelector{}, want: nil},
		"another namespace":  {selector: client.InNamespace("other"), want: nil},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { checkSelector(t, test.selector, test.want) })
		})
	}
}

// checkSelector checks that List, DeleteAllOf and Watch each select exactly the wanted Pods.
func checkSelector(t *testing.T, selector client.ListOption, want []string) {
	c := fake.NewClientBuilder().WithObjects(selectablePod("a"), selectablePod("b"), selectablePod("c")).Build()
	options := new(client.ListOptions).ApplyOptions([]client.ListOption{client.InNamespace("ns"), selector})

	expect.Equal(t, "listed Pods", listPodNames(t, c, options), want)

	w, err := c.Watch(t.Context(), &corev1.PodList{}, options)
	if err != nil {
		t.Fatal(err)
	}
	var watched []string
	var watching sync.WaitGroup
	watching.Go(func() {
		for event := range w.ResultChan() {
			watched = append(watched, event.Object.(client.Object).GetName())
		}
	})

	err = c.DeleteAllOf(t.Context(), &corev1.Pod{}, &client.DeleteAllOfOptions{ListOptions: *options})
	expect.ErrorIs(t, "DeleteAllOf with the selector", err, nil)
	isSelected := func(name string) bool { return slices.Contains(want, name) }
	unselected := slices.DeleteFunc([]string{"a", "b", "c"}, isSelected)
	expect.Equal(t, "remaining Pods", listPodNames(t, c), unselected)

	// Delete the other Pods too. The watch must not report them.
	err = c.DeleteAllOf(t.Context(), &corev1.Pod{}, client.InNamespace("ns"))
	expect.ErrorIs(t, "DeleteAllOf without the selector", err, nil)
	synctest.Wait()
	w.Stop()
	watching.Wait()
	expect.Equal(t, "watched Pods", watched, want)
}

// A dry run and a failed precondition both keep the Pod, however it is deleted.
func TestOptionsThatPreventEachDeletion(t *testing.T) {
	tests := map[string]struct {
		options *metav1.DeleteOptions
		wantErr bool
	}{
		"dry run":         {options: &metav1.DeleteOptions{DryRun: []string{metav1.DryRunAll}}},
		"another UID":     {options: metav1.NewPreconditionDeleteOptions("other"), wantErr: true},
		"another version": {options: metav1.NewRVDeletionPrecondition("1"), wantErr: true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			ctx, pod := t.Context(), selectablePod("a")
			c := fake.NewClientBuilder().WithObjects(pod).Build()
			options := client.DeleteAllOfOptions{DeleteOptions: client.DeleteOptions{Raw: test.options}}

			errByMethod := map[string]error{
				"Delete":      c.Delete(ctx, pod, &options.DeleteOptions),
				"DeleteAllOf": c.DeleteAllOf(ctx, pod, client.InNamespace("ns"), &options),
				"eviction":    c.SubResource("eviction").Create(ctx, pod, &policyv1.Eviction{DeleteOptions: test.options}),
			}

			for method, err := range errByMethod {
				if gotErr := err != nil; gotErr != test.wantErr {
					t.Errorf("%s returned %v, want an error: %t", method, err, test.wantErr)
				}
			}
			expect.Equal(t, "remaining Pods", listPodNames(t, c), []string{"a"})
		})
	}
}

// Each verb scales a Deployment from one replica to three, unless it is a dry run. In both cases,
// the body receives the response.
func TestEachWriteOfAScale(t *testing.T) {
	tests := map[string]struct {
		dryRun       []string
		wantReplicas int32
	}{
		"real write": {wantReplicas: 3},
		"dry run":    {dryRun: []string{metav1.DryRunAll}, wantReplicas: 1},
	}
	for _, verb := range []string{"Update", "Patch", "Apply"} {
		for name, test := range tests {
			t.Run(verb+", "+name, func(t *testing.T) {
				web := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "web"}}
				web.Spec.Replicas = new(int32(1))
				c := fake.NewClientBuilder().WithObjects(web).Build()

				body, err := scaleToThree(t.Context(), c, verb, web, test.dryRun)
				if err != nil {
					t.Fatal(err)
				}

				if err := c.Get(t.Context(), client.ObjectKeyFromObject(web), web); err != nil {
					t.Fatal(err)
				}
				expect.Equal(t, "stored replicas", *web.Spec.Replicas, test.wantReplicas)
				expect.Equal(t, "the body has a resourceVersion", body.GetResourceVersion() != "", true)
			})
		}
	}
}

// scaleToThree writes the scale subresource of web with verb, and returns the request's body.
func scaleToThree(
	ctx context.Context, c client.Client, verb string, web *appsv1.Deployment, dryRun []string,
) (client.Object, error) {
	withThreeReplicas := func(apiVersion, kind string) *unstructured.Unstructured {
		return &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": apiVersion, "kind": kind,
			"metadata": map[string]any{"namespace": web.Namespace, "name": web.Name},
			"spec":     map[string]any{"replicas": int64(3)},
		}}
	}
	body := withThreeReplicas("autoscaling/v1", "Scale")

	switch verb {
	case "Update":
		return body, c.SubResource("scale").Update(ctx, web, &client.SubResourceUpdateOptions{
			SubResourceBody: body, UpdateOptions: client.UpdateOptions{DryRun: dryRun},
		})
	case "Patch":
		return body, c.SubResource("scale").Patch(ctx, web, client.Merge, &client.SubResourcePatchOptions{
			SubResourceBody: body, PatchOptions: client.PatchOptions{DryRun: dryRun},
		})
	default:
		config := client.ApplyConfigurationFromUnstructured(withThreeReplicas("apps/v1", "Deployment"))
		return body, c.SubResource("scale").Apply(ctx, config, &client.SubResourceApplyOptions{
			SubResourceBody: client.ApplyConfigurationFromUnstructured(body),
			ApplyOptions:    client.ApplyOptions{DryRun: dryRun, FieldManager: "hpa", Force: new(true)},
		})
	}
}
