// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// checkContainsAll returns an error unless got contains all parts.
func checkContainsAll(got string, parts ...string) error {
	for _, part := range parts {
		if !strings.Contains(got, part) {
			return fmt.Errorf("got %q, want it to contain %q", got, part)
		}
	}
	return nil
}

// checkErrorContains returns an error unless err has a message that contains want.
func checkErrorContains(err error, want string) error {
	if err == nil {
		return fmt.Errorf("got no error, want one that contains %q", want)
	}
	return checkContainsAll(err.Error(), want)
}

func objectFromYAML(t *testing.T, manifest string) *unstructured.Unstructured {
	t.Helper()
	obj := &unstructured.Unstructured{}
	harness.Must(t, yaml.Unmarshal([]byte(manifest), obj))
	return obj
}

// newPVC returns the PVC "data", which asks for 1Gi.
func newPVC(ns string) *corev1.PersistentVolumeClaim {
	pvc := &corev1.PersistentVolumeClaim{ObjectMeta: objectMeta(ns, "data")}
	pvc.Spec.AccessModes = []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}
	pvc.Spec.Resources.Requests = corev1.ResourceList{"storage": resource.MustParse("1Gi")}
	return pvc
}

// reload updates obj with its state on the server.
func reload(t *testing.T, obj client.Object) error {
	return c.Get(t.Context(), client.ObjectKeyFromObject(obj), obj)
}

// awaitObject reloads obj until ok returns true. After a timeout, it prints the object.
func awaitObject(t *testing.T, obj client.Object, what string, ok func() bool) {
	t.Helper()
	eventually(t, obj.GetName()+": "+what, func() error {
		if err := reload(t, obj); err != nil {
			return err
		}
		if !ok() {
			return fmt.Errorf("got %v", obj)
		}
		return nil
	})
}

// awaitGone waits until obj no longer exists.
func awaitGone(t *testing.T, obj client.Object) {
	t.Helper()
	eventually(t, obj.GetName()+" is gone", func() error {
		if err := reload(t, obj); !apierrors.IsNotFound(err) {
			return fmt.Errorf("got error %v and finalizers %v, want NotFound", err, obj.GetFinalizers())
		}
		return nil
	})
}

func objectMeta(ns, name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: ns, Name: name}
}
