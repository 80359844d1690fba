// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client_test

import (
	"context"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/serializer"

	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/cluster"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// logsOf reads the log of a pod's container. docs/troubleshooting.md links to it.
func logsOf(ctx context.Context, mgr cluster.Cluster, pod *corev1.Pod, container string) ([]byte, error) {
	pods, err := apiutil.RESTClientForGVK(corev1.SchemeGroupVersion.WithKind("Pod"), false, false,
		mgr.GetConfig(), serializer.NewCodecFactory(mgr.GetScheme()), mgr.GetHTTPClient())
	if err != nil {
		return nil, err
	}
	return pods.Get().Namespace(pod.Namespace).Resource("pods").Name(pod.Name).SubResource("log").
		Param("container", container).Param("tailLines", "100").DoRaw(ctx)
}

// The API server must accept the request of logsOf. The pod has no node, so its log is empty, and
// only the errors show that the names of the pod and the container arrive.
func TestLogsOfAPod(t *testing.T) {
	t.Parallel()
	mgr, err := cluster.New(config)
	harness.Must(t, err)
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "with-logs"},
		Spec: corev1.PodSpec{
			Containers: []corev1.Container{{Name: "app", Image: "app"}, {Name: "sidecar", Image: "proxy"}},
		},
	}

	_, err = logsOf(t.Context(), mgr, pod, "app")
	if !apierrors.IsNotFound(err) {
		t.Errorf("for a missing pod: got %v, want NotFound", err)
	}

	harness.Must(t, mgr.GetClient().Create(t.Context(), pod))
	logs, err := logsOf(t.Context(), mgr, pod, "app")
	if err != nil || len(logs) > 0 {
		t.Errorf("got %q and %v, want an empty log", logs, err)
	}

	_, err = logsOf(t.Context(), mgr, pod, "other")
	if !apierrors.IsBadRequest(err) {
		t.Errorf("for a missing container: got %v, want BadRequest", err)
	}
}
