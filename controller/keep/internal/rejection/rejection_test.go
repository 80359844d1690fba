// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rejection

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A rejection is an error that the server would return again for the same write. Some can be
// repaired, by resetting the part of the stored object that conflicts with the write.

// A verdict summarizes what this package makes of an error.
type verdict string

const (
	staleRead      verdict = "the object has changed since it was read"
	transient      verdict = "a retry may succeed"
	rejectedField  verdict = "a field is rejected, and cannot be repaired"
	rejectedObject verdict = "rejected without naming a field"
)

func repairAt(paths ...string) verdict { return verdict(fmt.Sprint("repair ", paths)) }

// emptiedAt means that objects were rejected as null after they had lost their last field.
func emptiedAt(paths ...string) verdict { return verdict(fmt.Sprint("emptied ", paths)) }

// verdictOn classifies the error of a write. kind has the form "Kind.group".
func verdictOn(kind string, err error) verdict {
	var repairPaths []string
	for _, path := range RepairPaths(schema.ParseGroupKind(kind), err) {
		repairPaths = append(repairPaths, strings.Join(path, "."))
	}
	switch isRejection := Is(err); {
	case !isRejection && IsStaleRead(err):
		return staleRead
	case !isRejection:
		return transient
	case len(EmptiedFields(err)) > 0:
		return emptiedAt(EmptiedFields(err)...)
	case len(repairPaths) > 0:
		return repairAt(repairPaths...)
	case len(FieldErrors(err)) > 0:
		return rejectedField
	}
	return rejectedObject
}

// Errors recorded from several versions of the API server must all get the same verdict.
// TestRecordedAnswersAreReal in test/integration/keep has the request for each case name.
//
// One mistake can cause several messages: a volume with two sources also makes its mounts "not
// found". So the text is used only to detect a duplicate node port and an object whose last field
// was removed.
func TestAnswersOfRealServers(t *testing.T) {
	const (
		deployment = "Deployment.apps"
		volumes    = "spec.template.spec.volumes"
		containers = "spec.template.spec.containers"
		mounts     = containers + ".volumeMounts"
	)
	tests := map[string]struct {
		kind string
		want verdict
	}{
		"probe":          {kind: deployment, want: repairAt(containers + ".livenessProbe")},
		"variable":       {kind: deployment, want: repairAt(containers + ".env")},
		"mounted volume": {kind: deployment, want: repairAt(volumes, mounts, mounts)},
		"privileged":     {kind: deployment, want: repairAt(containers + ".securityContext")},
		"surge":          {kind: deployment, want: repairAt("spec.strategy.rollingUpdate")},
		"strategy":       {kind: deployment, want: repairAt("spec.strategy")},
		"limit":          {kind: deployment, want: repairAt(containers + ".resources")},
		"port":           {kind: "Service", want: repairAt("spec.ports")},
		"node port":      {kind: "Service", want: repairAt("spec.ports")},
		"budget":         {kind: "PodDisruptionBudget.policy", want: repairAt("spec")},
		"emptied object": {kind: "Site.example.com", want: emptiedAt("spec.pages")},

		"probe and selector":    {kind: deployment, want: rejectedField},
		"pod":                   {kind: "Pod", want: rejectedField},
		"job":                   {kind: "Job.batch", want: rejectedField},
		"template of a PVC":     {kind: "StatefulSet.apps", want: rejectedField},
		"unbound PVC":           {kind: "PersistentVolumeClaim", want: rejectedField},
		"PVC without expansion": {kind: "PersistentVolumeClaim", want: rejectedObject},
		"pod security":          {kind: "Pod", want: rejectedObject},
		"unknown field":         {kind: deployment, want: rejectedObject},
		"malformed quantity":    {kind: deployment, want: rejectedObject},

		"other UID":         {kind: "Secret", want: staleRead},
		"other version":     {kind: "Secret", want: staleRead},
		"missing namespace": {kind: "Secret", want: transient},
	}
	answers := readRecordedAnswers(t)
	expect.Equal(t, "number of recorded cases", len(answers), len(tests))

	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			if got := len(answers[name]); got < 3 {
				t.Errorf("got the answers of %d servers, want the embedded one and two stock ones", got)
			}
			for version, status := range answers[name] {
				err := fmt.Errorf("wrapped: %w", &apierrors.StatusError{ErrStatus: status})
				expect.Equal(t, "verdict for "+version, verdictOn(tc.kind, err), tc.want)
			}
		})
	}
}

// readRecordedAnswers returns the recorded errors by case name, and then by server version.
func readRecordedAnswers(t *testing.T) (answers map[string]map[string]metav1.Status) {
	t.Helper()
	data, err := os.ReadFile("testdata/answers.json")
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(data, &answers); err != nil {
		t.Fatal(err)
	}
	return answers
}

// invalidFields returns an Invalid error with one cause for each field.
func invalidFields(fields ...string) *apierrors.StatusError {
	err := apierrors.NewInvalid(schema.GroupKind{}, "child", nil)
	details := err.ErrStatus.Details
	for _, name := range fields {
		details.Causes = append(details.Causes, metav1.StatusCause{Field: name})
	}
	return err
}

// A repair resets the object or list around a rejected field. It must never reset metadata, a whole
// spec, a custom resource, or a kind that holds data.
func TestOnlyPartsOfABuiltInSpecAreRepaired(t *testing.T) {
	timeoutErr := invalidFields("metadata.uid") // would be a stale read if its reason were Invalid
	timeoutErr.ErrStatus.Reason = metav1.StatusReasonTimeout
	nullObjectErr := invalidFields("spec.a", "spec.b[0].c")
	nullObjectErr.ErrStatus.Details.Causes[1].Message = `must be of type object: "null"`
	noDetailsErr := &apierrors.StatusError{ErrStatus: metav1.Status{Reason: metav1.StatusReasonInvalid}}
	etcdErr := apierrors.NewInternalError(errors.New("etcdserver: request is too large"))
	webhookErr := apierrors.NewInternalError(errors.New("failed calling webhook"))
	quotaErr := apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("exceeded quota"))

	tests := map[string]struct {
		kind string
		err  error
		want verdict
	}{
		"parts of a spec": {
			kind: "Service", err: invalidFields("spec.ports[1]", "spec.a.b"),
			want: repairAt("spec.ports", "spec.a"),
		},
		"emptied object": {kind: "Site.example.com", err: nullObjectErr, want: emptiedAt("spec.b.c")},

		"metadata":       {kind: "Service", err: invalidFields("metadata.labels.a"), want: rejectedField},
		"whole spec":     {kind: "Service", err: invalidFields("spec"), want: rejectedField},
		"Pod spec field": {kind: "Job.batch", err: invalidFields("spec.template.spec.hostPID"), want: rejectedField},
		"whole Pod spec": {kind: "Job.batch", err: invalidFields("spec.template.spec"), want: rejectedField},
		"whole Job spec": {kind: "CronJob.batch", err: invalidFields("spec.jobTemplate.spec"), want: rejectedField},
		"kind with data": {kind: "PersistentVolume", err: invalidFields("spec.a.b"), want: rejectedField},
		"custom kind":    {kind: "Site.example.com", err: invalidFields("spec.a.b"), want: rejectedField},

		"empty path":         {kind: "PodDisruptionBudget.policy", err: invalidFields(""), want: rejectedObject},
		"no details":         {kind: "Pod", err: noDetailsErr, want: rejectedObject},
		"bad request":        {kind: "Pod", err: apierrors.NewBadRequest(""), want: rejectedObject},
		"too large":          {kind: "Pod", err: apierrors.NewRequestEntityTooLargeError(""), want: rejectedObject},
		"too large for etcd": {kind: "Pod", err: etcdErr, want: rejectedObject},

		"webhook is down": {kind: "Pod", err: webhookErr, want: transient},
		"quota":           {kind: "Pod", err: quotaErr, want: transient},
		"timeout":         {kind: "Pod", err: timeoutErr, want: transient},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			expect.Equal(t, "verdict", verdictOn(tc.kind, tc.err), tc.want)
		})
	}
}

// Two rejections share an error if both have a cause with the same field and type. List indexes are
// ignored.
func TestSharedErrorHasTheSameFieldAndType(t *testing.T) {
	firstErr := invalidFields("a", "ports[0]")
	requiredErr := invalidFields("ports[0]")
	requiredErr.ErrStatus.Details.Causes[0].Type = metav1.CauseTypeFieldValueRequired
	tests := map[string]struct {
		secondErr  error
		wantShared bool
	}{
		"same field, another index": {secondErr: invalidFields("b", "ports[1]"), wantShared: true},
		"same field, another type":  {secondErr: requiredErr, wantShared: false},
		"another field":             {secondErr: invalidFields("b"), wantShared: false},
		"no error":                  {secondErr: nil, wantShared: false},
	}
	for name, tc := range tests {
		expect.Equal(t, name, ShareFieldError(firstErr, tc.secondErr), tc.wantShared)
	}
}

// Users are advised to delete a rejected child only if it holds no data and is not to be retained.
func TestAdviceDestroysNoData(t *testing.T) {
	const retained, notRetained = true, false
	tests := []struct {
		kind, wantAdvice string
		wantDelete       bool
	}{
		{kind: "PersistentVolumeClaim", wantAdvice: "cannot shrink"},
		{kind: "StatefulSet.apps", wantAdvice: "keep.Replace"},
		{kind: "Job.batch", wantAdvice: "a new name"},
		{kind: "Secret", wantAdvice: "undo"},
		{kind: "Service", wantAdvice: "delete", wantDelete: true},
		{kind: "Deployment.apps", wantAdvice: "delete", wantDelete: true},
		{kind: "RoleBinding.rbac.authorization.k8s.io", wantAdvice: "keep.Replace", wantDelete: true},
	}
	for _, tc := range tests {
		t.Run(tc.kind, func(t *testing.T) {
			kind := schema.ParseGroupKind(tc.kind)

			advice := Advice(kind, notRetained)
			expect.Contains(t, "advice", advice, tc.wantAdvice)
			expect.Equal(t, "a deletion is advised in: "+advice, strings.Contains(advice, "delete"), tc.wantDelete)

			if advice := Advice(kind, retained); strings.Contains(advice, "delete") {
				t.Errorf("the advice for a retained child is %q, want no deletion", advice)
			}
		})
	}
}
