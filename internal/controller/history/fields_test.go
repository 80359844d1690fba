// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/internal/cache/packed"
)

// TestChangedFields checks the paths for each kind of value, for typed objects,
// unstructured ones and those that the cache has packed.
func TestChangedFields(t *testing.T) {
	made := func(change func(*appsv1.Deployment)) *appsv1.Deployment {
		d := &appsv1.Deployment{}
		d.Name, d.ResourceVersion, d.Generation = "web", "1", 1
		d.Annotations = map[string]string{"example.com/owner": "me", "plain": "yes"}
		d.ManagedFields = []metav1.ManagedFieldsEntry{{Manager: "me"}}
		d.Spec.Replicas = new(int32(1))
		d.Spec.Template.Spec.Containers = []corev1.Container{{Name: "app", Image: "a:1"}, {Name: "log", Image: "b:1"}}
		d.Spec.Template.Spec.Containers[0].Resources.Limits = corev1.ResourceList{"cpu": resource.MustParse("1")}
		d.Status.Conditions = []appsv1.DeploymentCondition{{Type: "Ready"}, {Type: "Progressing", LastUpdateTime: metav1.Unix(1, 0)}}
		change(d)
		return d
	}
	for name, c := range map[string]struct {
		change func(*appsv1.Deployment)
		want   []string
	}{
		"version only":      {func(d *appsv1.Deployment) { d.ResourceVersion, d.Generation = "2", 2 }, nil},
		"a pointer":         {func(d *appsv1.Deployment) { d.Spec.Replicas = new(int32(5)) }, []string{"spec.replicas"}},
		"an item by name":   {func(d *appsv1.Deployment) { d.Spec.Template.Spec.Containers[1].Image = "b:2" }, []string{"spec.template.spec.containers[log].image"}},
		"a time in an item": {func(d *appsv1.Deployment) { d.Status.Conditions[1].LastUpdateTime = metav1.Time{Time: time.Unix(9, 0)} }, []string{"status.conditions[Progressing].lastUpdateTime"}},
		"several items":     {func(d *appsv1.Deployment) { slices.Reverse(d.Spec.Template.Spec.Containers) }, []string{"spec.template.spec.containers"}},
		"a longer list":     {func(d *appsv1.Deployment) { d.Status.Conditions = d.Status.Conditions[:1] }, []string{"status.conditions"}},
		"an equal quantity": {func(d *appsv1.Deployment) {
			d.Spec.Template.Spec.Containers[0].Resources.Limits["cpu"] = resource.MustParse("1000m")
		}, nil},
		"annotations": {func(d *appsv1.Deployment) {
			d.Annotations = map[string]string{"example.com/owner": "you", "new": "yes"}
		},
			[]string{"metadata.annotations.new", "metadata.annotations.plain", "metadata.annotations[example.com/owner]"}},
		"managed fields alone": {func(d *appsv1.Deployment) { d.ManagedFields[0].Manager = "you" }, []string{"metadata.managedFields"}},
		"managed fields too":   {func(d *appsv1.Deployment) { d.ManagedFields[0].Manager, d.Spec.Paused = "you", true }, []string{"spec.paused"}},
	} {
		before, after := made(func(*appsv1.Deployment) {}), made(c.change)
		kind := &packed.Kind{GroupVersionKind: appsv1.SchemeGroupVersion.WithKind("Deployment"), Type: reflect.TypeOf(before)}
		for form, of := range map[string]func(*appsv1.Deployment) any{
			"typed": func(d *appsv1.Deployment) any { return d },
			"packed": func(d *appsv1.Deployment) any {
				p, err := packed.Of(kind, d)
				if err != nil {
					t.Fatal(err)
				}
				return p
			},
			"unstructured": func(d *appsv1.Deployment) any {
				content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(d)
				if err != nil {
					t.Fatal(err)
				}
				return &unstructured.Unstructured{Object: content}
			},
		} {
			if name == "an equal quantity" && form == "unstructured" {
				continue // only its text is known
			}
			if got := changedFields(of(before), of(after)); !slices.Equal(got, c.want) {
				t.Errorf("%s, %s: %q, want %q", name, form, got, c.want)
			}
		}
	}
}

// TestSecretValues checks that only the names of a Secret's fields are recorded.
func TestSecretValues(t *testing.T) {
	got := changedFields(&corev1.Secret{Data: map[string][]byte{"password": []byte("old"), "user": nil}}, &corev1.Secret{Data: map[string][]byte{"password": []byte("new"), "user": nil}})
	if !slices.Equal(got, []string{"data.password"}) {
		t.Errorf("the fields are %q", got)
	}
}

// incomparable has a field that only its own package can read.
type incomparable struct {
	corev1.Pod
	hidden map[string]int
}

// TestIncomparableObjects checks that an object that cannot be compared does no
// harm.
func TestIncomparableObjects(t *testing.T) {
	type object struct {
		Spec incomparable `json:"spec"`
	}
	before, after := &object{incomparable{hidden: map[string]int{"a": 1}}}, &object{incomparable{hidden: map[string]int{"a": 2}}}
	if got := changedFields(before, after); got != nil {
		t.Errorf("the fields are %q", got)
	}
}

func changedFields(before, after any) []string {
	all, _ := differences(before, after)
	return paths(all)
}

func TestPathsFollowTheJSONOfAnyType(t *testing.T) {
	type object struct {
		metav1.TypeMeta `json:",inline"`
		Skipped         int               `json:"-"`
		Items           []*corev1.EnvVar  `json:"items"`
		Labels          map[string]string `json:"labels"`
		Data            []byte            `json:"data"`
		Free            any               `json:"free"`
		private         int
	}
	item := func(name, value string) object { return object{Items: []*corev1.EnvVar{{Name: name, Value: value}}} }
	for want, pair := range map[string][2]object{
		"kind":           {{}, {TypeMeta: metav1.TypeMeta{Kind: "A"}, Skipped: 1, private: 1}},
		"items[a].value": {item("a", "1"), item("a", "2")},
		"items[0].value": {item("", "1"), item("", "2")},
		"labels":         {{}, {Labels: map[string]string{"a": "1", "b": "2"}}},
		"data":           {{Data: []byte("secret1")}, {Data: []byte("secret2")}},
		"free":           {{Free: map[string]int{"a": 1}}, {Free: "a"}},
		"free[0].type":   {{Free: []map[string]int{{"type": 1}}}, {Free: []map[string]int{{"type": 2}}}},
	} {
		wantEqual(t, "forwards", changedFields(pair[0], pair[1]), []string{want})
		wantEqual(t, "backwards", changedFields(pair[1], pair[0]), []string{want})
	}
	wantEqual(t, "without an old object", changedFields(nil, object{}), nil)
}

func TestValuesTellProgressFromNoise(t *testing.T) {
	long := strings.Repeat("x", maxValue)
	for _, c := range []struct {
		before, after any
		want          value
	}{
		{1, 0, value{path: "spec.a", counter: true}},
		{1, 9, value{path: "spec.a", counter: true}},
		{1, nil, value{path: "spec.a"}},
		{false, true, value{path: "spec.a"}},
		{"Running", "Succeeded", value{path: "spec.a"}},
		{"Running", "Succeeded", value{path: "status.phase", counter: true, success: true}},
		{"Succeeded", "Failed", value{path: "status.phase", counter: true}},
		{"at 10:00:00.5 m=+1.5", "at 10:00:07 m=+8.0", value{path: "spec.a", timeOnly: true}},
		{"1700000000", "1700000001000", value{path: "spec.a", timeOnly: true}},
		{"up at 10:00:00", "down at 10:00:07", value{path: "spec.a"}},
		{long + "ab", long + "ba", value{path: "spec.a"}},
	} {
		got := difference{c.want.path, reflect.ValueOf(c.before), reflect.ValueOf(c.after)}.value()
		got.sum = 0
		wantEqual(t, fmt.Sprintf("%.30v", []any{c.before, c.after}), got, c.want)
	}
}
