// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package nodes

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"

	core "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
)

// referencesOf returns the references of a pod whose spec is given in YAML. Its server has a Secret
// and a ConfigMap named "app" with the key "a", and a PVC named "app" that is not bound. The
// ConfigMap also has the binary key "b". Requests for the name "broken" fail.
func referencesOf(t *testing.T, spec string) *references {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch path.Base(req.URL.Path) {
		case "app":
			_, _ = fmt.Fprint(w, `{"metadata":{"namespace":"ns","name":"app"},"data":{"a":"MQ=="},"binaryData":{"b":"MQ=="}}`)
		case "broken":
			w.WriteHeader(http.StatusInternalServerError)
		default:
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	t.Cleanup(server.Close)

	pod := &core.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "ns"}}
	if err := yaml.UnmarshalStrict([]byte(spec), &pod.Spec); err != nil {
		t.Fatal(err)
	}
	client := kubernetes.NewForConfigOrDie(&rest.Config{Host: server.URL})
	return &references{ctx: t.Context(), client: client.CoreV1(), pod: pod}
}

// A container cannot start until the sources of its variables exist. The first missing source is
// reported in the kubelet's words.
func TestReferencesOfVariables(t *testing.T) {
	variable := func(source string) string { return "env: [{name: X, valueFrom: {" + source + "}}]" }
	tests := map[string]struct{ container, want string }{
		"plain value":       {container: "env: [{name: X, value: x}]"},
		"whole objects":     {container: "envFrom: [{secretRef: {name: app}}, {configMapRef: {name: app}}]"},
		"optional Secret":   {container: "envFrom: [{secretRef: {name: gone, optional: true}}]"},
		"missing ConfigMap": {container: "envFrom: [{configMapRef: {name: gone}}]", want: `configmap "gone" not found`},
		"first of several": {
			container: "envFrom: [{secretRef: {name: gone}}, {secretRef: {name: app}}], " + variable("secretKeyRef: {name: app, key: z}"),
			want:      `secret "gone" not found`,
		},

		"key of a Secret":          {container: variable("secretKeyRef: {name: app, key: a}")},
		"optional key of a Secret": {container: variable("secretKeyRef: {name: app, key: z, optional: true}")},
		"key of a missing Secret":  {container: variable("secretKeyRef: {name: gone, key: a}"), want: `secret "gone" not found`},
		"missing key of a Secret":  {container: variable("secretKeyRef: {name: app, key: z}"), want: "couldn't find key z in Secret ns/app"},

		"key of a ConfigMap":          {container: variable("configMapKeyRef: {name: app, key: a}")},
		"optional key of a ConfigMap": {container: variable("configMapKeyRef: {name: app, key: z, optional: true}")},
		"key of the root CA":          {container: variable("configMapKeyRef: {name: kube-root-ca.crt, key: ca.crt}")},
		"key of a missing ConfigMap":  {container: variable("configMapKeyRef: {name: gone, key: a}"), want: `configmap "gone" not found`},
		"binary key of a ConfigMap": {
			container: variable("configMapKeyRef: {name: app, key: b}"), want: "couldn't find key b in ConfigMap ns/app",
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			needs := referencesOf(t, "containers: [{"+tc.container+"}]")

			got := ""
			if err := needs.environment(&needs.pod.Spec.Containers[0]); err != nil {
				got = err.Error()
			}

			if got != tc.want || needs.failed != nil {
				t.Errorf("got the problem %q and the request error %v, want %q and none", got, needs.failed, tc.want)
			}
		})
	}
}

// withVolume returns the spec of a pod that mounts a volume with this source.
func withVolume(source string) string {
	return "{containers: [{volumeMounts: [{name: v}]}], volumes: [{name: v, " + source + "}]}"
}

// A volume cannot be mounted until its sources exist and have the items that it names.
func TestReferencesOfVolumes(t *testing.T) {
	const setUp = `MountVolume.SetUp failed for volume "v" : `
	const attach = "Unable to attach or mount volumes: error processing PVC "
	tests := map[string]struct{ source, want string }{
		"no reference":     {source: "emptyDir: {}"},
		"item of a Secret": {source: "secret: {secretName: app, items: [{key: a, path: a}]}"},
		"binary item":      {source: "configMap: {name: app, items: [{key: b, path: b}]}"},
		"optional":         {source: "configMap: {name: gone, optional: true}"},
		"root CA":          {source: "projected: {sources: [{configMap: {name: kube-root-ca.crt}}]}"},
		"invalid name":     {source: "secret: {secretName: a/b}", want: setUp + `invalid resource name "a/b"`},
		"missing item of a Secret": {
			source: "secret: {secretName: app, items: [{key: z, path: z}]}", want: setUp + "references non-existent secret key: z",
		},
		"missing item of a ConfigMap": {
			source: "configMap: {name: app, items: [{key: z, path: z}]}", want: setUp + "configmap references non-existent config key: z",
		},
		"projected Secret": {
			source: "projected: {sources: [{secret: {name: gone}}, {configMap: {name: app}}]}", want: setUp + `secret "gone" not found`,
		},
		"projected ConfigMap": {
			source: "projected: {sources: [{secret: {name: app}}, {configMap: {name: gone}}]}", want: setUp + `configmap "gone" not found`,
		},
		"unbound PVC": {source: "persistentVolumeClaim: {claimName: app}", want: attach + "ns/app: PVC is not bound"},
		"missing PVC": {source: "persistentVolumeClaim: {claimName: gone}", want: attach + `ns/gone: persistentvolumeclaims "gone" not found`},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			needs := referencesOf(t, withVolume(tc.source))

			got := strings.Join(needs.unmountable(), "\n")

			if got != tc.want || needs.failed != nil {
				t.Errorf("got the problem %q and the request error %v, want %q and none", got, needs.failed, tc.want)
			}
		})
	}
}

// A failed request does not show that an object is missing, so the kubelet must learn about it.
func TestFailedRequestForAReference(t *testing.T) {
	needs := referencesOf(t, withVolume("secret: {secretName: broken}"))

	needs.unmountable()

	if !apierrors.IsInternalError(needs.failed) {
		t.Errorf("got the request error %v, want the server's internal error", needs.failed)
	}
}
