// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Each case runs on controller-runtime (upstream) and on Wherry. o.expect takes a label, the
// observed value and the expected one. Errors are compared by kind, and nil is "ok".
//
// tracker.expectCall checks the effect of a call on the server. It also records every field of the
// stored object and of the caller's, which must match outcomes.json.

// clientPatchCases cover the patches that the client computes for unusual objects.
func clientPatchCases() []testCase {
	return inArea("client", []testCase{
		{name: "a merge patch with explicit nulls", run: mergePatchWithNulls},
		{name: "merge patches of random objects", run: randomMergePatches},
		{name: "a strategic patch with an explicit null", run: strategicPatchWithNull},
		{name: "a strategic patch of one port for two protocols", run: duplicateMergeKey,
			why: "replaces the whole list if its merge key is not unique"},
		{name: "a patch without a namespace", run: patchWithoutNamespace,
			why: "is refused before it is sent"},
		{name: "the error of an apply without an owner", run: applyWithoutFieldOwner},
	})
}

// mergePatchWithNulls checks that a null deletes a stored field, even if the other object of the
// comparison does not have that field.
func mergePatchWithNulls(t *testing.T, o *outcome) {
	ns := namespace(t)
	c, tracker := createAndTrack(t, o, configMapWithMetadata(ns))
	original := unstructuredStub(ns, "v1", "ConfigMap")

	// This removes the finalizers and the label l.
	modified := original.DeepCopy()
	mergeFields(modified.Object, map[string]any{
		"metadata": map[string]any{"finalizers": nil, "labels": map[string]any{"l": nil}},
	})
	err := c.Patch(t.Context(), modified, client.MergeFrom(original))
	tracker.expectCall("null in the changed object", modified, err, storedChanged)

	// This removes the data.
	modified = unstructuredStub(ns, "v1", "ConfigMap")
	original.Object["data"] = nil
	err = c.Patch(t.Context(), modified, client.MergeFrom(original))
	tracker.expectCall("null in the original", modified, err, storedChanged)
}

// randomMergePatches checks that both libraries compute the same bytes for 2,000 pairs of objects.
// The seed is fixed. To find a pair that differs, print the patches on both libraries.
func randomMergePatches(t *testing.T, o *outcome) {
	random := rand.New(rand.NewPCG(1, 2))
	hash := sha256.New()
	for range 2000 {
		before := &unstructured.Unstructured{Object: randomJSONObject(random, 0)}
		after := before.DeepCopy()
		mergeFields(after.Object, randomJSONObject(random, 0))
		if random.IntN(2) == 0 { // fields are removed instead of added
			before, after = after, before
		}

		data, err := client.MergeFrom(before).Data(after)
		must(t, err)
		_, _ = hash.Write(data)
	}

	const upstreamHash = "049462638989748022101992df463c98fc8223f04daa6d4a17e0ab3c6dca2650"
	o.expect(t, "hash of their bytes", fmt.Sprintf("%x", hash.Sum(nil)), upstreamHash)
}

// randomJSONObject returns an object with what is easy to encode wrongly: nulls, empty values,
// characters that need escaping, and integers that a float64 cannot tell apart.
func randomJSONObject(random *rand.Rand, depth int) map[string]any {
	keys := []string{"a", "b", "$patch", "é\""}
	leaves := []any{
		nil, true, "", "<\"9007199254740993", int64(1), 0.5,
		int64(1 << 53), int64(1<<53 + 1), int64(-1<<63 + 1), []any{}, []any{nil, int64(1<<53 + 1)},
	}
	object := map[string]any{}
	for range random.IntN(5 - depth) { // deeper objects have fewer fields, so the recursion ends
		value := leaves[random.IntN(len(leaves))]
		switch random.IntN(5) {
		case 0, 1:
			value = randomJSONObject(random, depth+1)
		case 2:
			value = []any{randomJSONObject(random, depth+1), value}
		}
		object[keys[random.IntN(len(keys))]] = value
	}
	return object
}

// strategicPatchWithNull checks that a null deletes the stored data, which the original does not
// have.
func strategicPatchWithNull(t *testing.T, o *outcome) {
	ns := namespace(t)
	c, tracker := createAndTrack(t, o, configMapWithMetadata(ns))
	original := unstructuredStub(ns, "v1", "ConfigMap")
	modified := original.DeepCopy()
	modified.Object["data"] = nil

	err := c.Patch(t.Context(), modified, client.StrategicMergeFrom(original))
	tracker.expectCall("patch", modified, err, storedChanged)
}

// duplicateMergeKey checks a list whose merge key, the port, is ambiguous. Wherry renames the UDP
// port as intended, while controller-runtime renames the TCP port.
func duplicateMergeKey(t *testing.T, o *outcome) {
	service := &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace(t), Name: "a"},
		Spec: corev1.ServiceSpec{ClusterIP: "None", Ports: []corev1.ServicePort{
			{Name: "t", Port: 53, Protocol: "TCP"},
			{Name: "u", Port: 53, Protocol: "UDP"},
		}},
	}
	c, tracker := createAndTrack(t, o, service)
	original := service.DeepCopy()
	service.Spec.Ports[1].Name = "renamed"

	err := c.Patch(t.Context(), service, client.StrategicMergeFrom(original))
	tracker.expectCall("rename the second", service, err, storedChanged)
}

// patchWithoutNamespace checks whether the server or the client rejects such a patch.
func patchWithoutNamespace(t *testing.T, o *outcome) {
	cm := configMapWithMetadata(namespace(t))
	c, _ := createAndTrack(t, o, cm)
	cm.Namespace = ""

	err := c.Patch(t.Context(), cm, mergePatch(`{}`))
	o.expect(t, "patch", err, perLibrary{upstream: "NotFound", wherry: "error"})
}

// applyWithoutFieldOwner checks that the client does not invent a field owner.
func applyWithoutFieldOwner(t *testing.T, o *outcome) {
	err := newClient(t).Apply(t.Context(), applied(namespace(t), "1"))
	o.expect(t, "error", err, "Invalid")
}

// configMapWithMetadata returns the ConfigMap "a" with data, two labels and a finalizer.
func configMapWithMetadata(ns string) *corev1.ConfigMap {
	cm := newConfigMap(ns, "a", map[string]string{"l": "1", "m": "1"})
	cm.Finalizers = []string{"example.com/f"}
	return cm
}

// unstructuredStub returns the object "a" with only the fields that identify it.
func unstructuredStub(ns, apiVersion, kind string) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": apiVersion, "kind": kind, "metadata": map[string]any{"namespace": ns, "name": "a"},
	}}
}
