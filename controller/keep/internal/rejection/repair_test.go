// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rejection

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
)

// invalid returns a rejection of some fields.
func invalid(fields ...string) *apierrors.StatusError {
	err := apierrors.NewInvalid(schema.GroupKind{}, "child", nil)
	for _, name := range fields {
		err.ErrStatus.Details.Causes = append(err.ErrStatus.Details.Causes, metav1.StatusCause{Field: name})
	}
	return err
}

func objectOf(t *testing.T, text string) (object jsontree.Object) {
	t.Helper()
	err := yaml.Unmarshal([]byte("{"+text+"}"), &object)
	if err != nil {
		t.Fatal(err)
	}
	return object
}

func TestOnlyPartsOfABuiltInSpecAreRepaired(t *testing.T) {
	const named, unnamed = "names a field", "names no field"
	timeout, emptied := invalid("metadata.uid"), invalid("spec.a", "spec.b[0].c")
	timeout.ErrStatus.Reason = metav1.StatusReasonTimeout
	emptied.ErrStatus.Details.Causes[1].Message = `must be of type object: "null"`
	for i, test := range []struct {
		kind string
		err  error
		want string
	}{
		{"Service", invalid("spec.ports[1]", "spec.a.b"), "repair [spec.ports spec.a]"},
		{"Service", invalid("metadata.labels.a"), named},
		{"Service", invalid("spec"), named},
		{"Job.batch", invalid("spec.template.spec.hostPID"), named},
		{"Job.batch", invalid("spec.template.spec"), named},
		{"CronJob.batch", invalid("spec.jobTemplate.spec"), named},
		{"PersistentVolume", invalid("spec.a.b"), named},
		{"Site.example.com", invalid("spec.a.b"), named},
		{"Site.example.com", emptied, "emptied [spec.b.c]"},
		{"PodDisruptionBudget.policy", invalid(""), unnamed},
		{"Pod", &apierrors.StatusError{ErrStatus: metav1.Status{Reason: metav1.StatusReasonInvalid}}, unnamed},
		{"Pod", apierrors.NewBadRequest(""), unnamed},
		{"Pod", apierrors.NewRequestEntityTooLargeError(""), unnamed},
		{"Pod", apierrors.NewInternalError(errors.New("etcdserver: request is too large")), unnamed},
		{"Pod", apierrors.NewInternalError(errors.New("failed calling webhook")), "may pass"},
		{"Pod", apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("exceeded quota")), "may pass"},
		{"Pod", timeout, "may pass"},
	} {
		if got := meaning(schema.ParseGroupKind(test.kind), test.err); got != test.want {
			t.Errorf("case %d: got %q, want %q", i, got, test.want)
		}
	}
}

func TestSharedErrorHasTheSameFieldAndType(t *testing.T) {
	required := invalid("ports[0]")
	required.ErrStatus.Details.Causes[0].Type = metav1.CauseTypeFieldValueRequired
	for other, want := range map[error]bool{invalid("b", "ports[1]"): true, invalid("b"): false, required: false, nil: false} {
		if got := ShareFieldError(invalid("a", "ports[0]"), other); got != want {
			t.Errorf("%#v: got %t", other, got)
		}
	}
}

func TestOnlyEmptiedObjectsAreDropped(t *testing.T) {
	got := objectOf(t, "a: {b: {}}, b: {}, c: [{d: {e: 1}}, {d: {}}]")
	DropEmptied(got, "", []string{"a.b", "c.d"})
	if want := objectOf(t, "b: {}, c: [{d: {e: 1}}, {}]"); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestResetChangesOnlyWhatIsAtItsPath(t *testing.T) {
	for _, test := range []struct{ path, ours, theirs, want string }{
		{"a", "a: {b: 1}, c: 1", "a: {d: 1}, c: 2", "a: {b: 1}, c: 2"},
		{"a", "a: {b: 1}, c: 1", "a: {b: 1, d: 1}", "a: {b: 1, d: 1}"},
		{"a", "a: 1", "a: 2", "a: 1"},
		{"a", "a: 1", "b: 2", "b: 2"},
		{"a", "b: 1", "a: 2", "a: 2"},
		{"a", "a: [{b: 1}]", "a: [{b: 2}, {b: 3}]", "a: [{b: 1}]"},
		{"a", "a: [{name: new}, {name: b, c: 1}]", "a: [{name: b}, {name: old}]", "a: [{name: b, c: 1}, {name: old}, {name: new}]"},
		{"a b", "a: [{b: 1}, {name: new}]", "a: [{b: 2}, {b: 3}]", "a: [{b: 1}, {b: 3}]"},
		{"", "a: 1", "b: false, unhealthyPodEvictionPolicy: theirs", "a: 1, unhealthyPodEvictionPolicy: theirs"},
		{"", "unhealthyPodEvictionPolicy: ours", "unhealthyPodEvictionPolicy: theirs", "unhealthyPodEvictionPolicy: ours"},
		{"", "a: 1", "limits: {cpu: 1, memory: 1}", "a: 1, limits: {cpu: 1, memory: 1}"},
		{"", "a: 1", "securityContext: {b: 1}, initContainers: [{}]", "a: 1, securityContext: {b: 1}, initContainers: [{}]"},
	} {
		got := Reset(objectOf(t, test.ours), objectOf(t, test.theirs), strings.Fields(test.path))
		if !reflect.DeepEqual(got, objectOf(t, test.want)) {
			t.Errorf("%+v: got %v", test, got)
		}
	}
}
