// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission_test

import (
	"context"
	"errors"
	"fmt"
	"slices"

	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/webhook/admission"
)

// noLatest rejects images without a fixed tag and adds a label to pods.
type noLatest struct{}

func (noLatest) Default(_ context.Context, pod *corev1.Pod) error {
	if pod.Labels == nil {
		pod.Labels = map[string]string{}
	}
	pod.Labels["checked"] = "true"
	return nil
}

func (noLatest) ValidateCreate(_ context.Context, pod *corev1.Pod) (admission.Warnings, error) {
	for _, c := range pod.Spec.Containers {
		if c.Image == "app:latest" {
			return nil, errors.New("container " + c.Name + ": the image has no fixed tag")
		}
	}
	return nil, nil
}

// ValidateUpdate checks only changed images, so a pod that is older than the rule can still lose
// its finalizers.
func (v noLatest) ValidateUpdate(ctx context.Context, old, pod *corev1.Pod) (admission.Warnings, error) {
	changed := pod.DeepCopy()
	for _, known := range old.Spec.Containers {
		same := func(c corev1.Container) bool { return c.Name == known.Name && c.Image == known.Image }
		changed.Spec.Containers = slices.DeleteFunc(changed.Spec.Containers, same)
	}
	return v.ValidateCreate(ctx, changed)
}

func (noLatest) ValidateDelete(context.Context, *corev1.Pod) (admission.Warnings, error) {
	return nil, nil
}

func createPod() admission.Request {
	req := admission.Request{UID: "1", Operation: admissionv1.Create}
	req.Object.Raw = []byte(`{"apiVersion":"v1","kind":"Pod","metadata":{"name":"p"},"spec":{"containers":[{"name":"c","image":"app:latest","resources":{}}]},"status":{}}`)
	return req
}

func ExampleWithDefaulter() {
	hook := admission.WithDefaulter[*corev1.Pod](nil, noLatest{})
	response := hook.Handle(context.Background(), createPod())
	fmt.Println(response.Allowed, string(response.Patch))
	// Output: true [{"op":"add","path":"/metadata/labels","value":{"checked":"true"}}]
}

func ExampleWithValidator() {
	hook := admission.WithValidator[*corev1.Pod](nil, noLatest{})
	response := hook.Handle(context.Background(), createPod())
	fmt.Println(response.Allowed, response.Result.Code, response.Result.Message)
	// Output: false 403 container c: the image has no fixed tag
}

func ExamplePatchResponseFromRaw() {
	response := admission.PatchResponseFromRaw([]byte(`{"a":1,"b":2}`), []byte(`{"a":1,"c":3}`))
	for _, change := range response.Patches {
		fmt.Println(change.Operation, change.Path)
	}
	// Output:
	// add /c
	// remove /b
}
