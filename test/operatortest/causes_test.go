// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/test/operatortest"
)

// failedTest claims to have failed, and collects its messages.
type failedTest struct {
	testing.TB
	output strings.Builder
}

func (f *failedTest) Failed() bool                    { return true }
func (f *failedTest) Fatal(args ...any)               { fmt.Fprintln(&f.output, args...) }
func (f *failedTest) Logf(format string, args ...any) { fmt.Fprintf(&f.output, format+"\n", args...) }

func (f *failedTest) firstTenLines() string {
	lines := strings.Split(f.output.String(), "\n")
	return strings.Join(lines[:min(len(lines), 10)], "\n")
}

// createStuckObjects creates two pods and a PVC that cannot start, and waits for their events.
func createStuckObjects(t *testing.T, c client.Client) {
	t.Helper()
	named := func(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Namespace: "default", Name: name} }
	mounts := &corev1.Pod{ObjectMeta: named("mounts"), Spec: corev1.PodSpec{
		Containers: []corev1.Container{{Name: "a", Image: "a", VolumeMounts: []corev1.VolumeMount{{Name: "v", MountPath: "/v"}}}},
		Volumes:    []corev1.Volume{{Name: "v", VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{SecretName: "absent"}}}},
	}}
	large := &corev1.Pod{ObjectMeta: named("large"), Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "a", Image: "a"}}}}
	large.Spec.Containers[0].Resources.Requests = corev1.ResourceList{"cpu": resource.MustParse("100000")}
	claim := &corev1.PersistentVolumeClaim{ObjectMeta: named("claim"), Spec: corev1.PersistentVolumeClaimSpec{
		StorageClassName: new("unknown"),
		AccessModes:      []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
		Resources:        corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{"storage": resource.MustParse("1Gi")}},
	}}

	for _, object := range []client.Object{mounts, large, claim} {
		must(t, c.Create(t.Context(), object))
		harness.Within(t, harness.Timeout, "a warning about "+object.GetName(), func() bool {
			var events corev1.EventList
			must(t, c.List(t.Context(), &events, client.MatchingFields{"type": "Warning", "involvedObject.name": object.GetName()}))
			return len(events.Items) > 0
		})
	}
}

// A failed test names the likely causes in its first ten lines, and a timeout says how to raise it.
func TestFailureBeginsWithItsCause(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a cluster and the operator: make test-long runs it")
	}
	tests := map[string]struct {
		fail func(testing.TB, *operatortest.Operator)
		want []string
	}{
		"assertion": {fail: func(testing.TB, *operatortest.Operator) {}},
		"timeout": {
			fail: func(t testing.TB, operator *operatortest.Operator) {
				site := website("unwatched")
				site.SetNamespace("kube-public")
				must(t, operator.Create(t.Context(), site))
				operator.WaitForCondition(t, site, "Ready")
			},
			want: []string{"after 1ms: unwatched is not Ready", "Nothing has written its status", "SetupWithManager", "raise WaitTimeout"},
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			failed := &failedTest{TB: t}
			t.Cleanup(func() { // runs after the cleanup of Start, which completes the output
				for _, want := range append(tc.want, `"absent" not found`, "Insufficient cpu", `"unknown" not found`) {
					expect.Contains(t, "output", failed.firstTenLines(), want)
				}
			})

			options := operatortest.Options{Dir: "../../examples/operator", Args: []string{"--watch-namespaces=default"}}
			options.WaitTimeout = time.Millisecond // must not limit the start or the stop
			operator := operatortest.Start(failed, options)
			createStuckObjects(t, operator)

			tc.fail(failed, operator)
		})
	}
}
