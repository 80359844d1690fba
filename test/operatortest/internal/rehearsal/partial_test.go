// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/test/operatortest/internal/written"
)

// The real API server answers a patch through PartialObjectMetadata without the object's kind and
// spec. The log of writes must still name the right object, and only the field that has changed.
func TestPatchOfOnlyTheMetadataIsLogged(t *testing.T) {
	t.Parallel()
	writes := written.NewLog()
	options := Options{Dir: exampleDir, Writes: writes, Log: t.Output()}
	rehearsal, err := start(t.Context(), options, mustParse(t, renderExample(t)))
	harness.Must(t, err)
	defer func() { harness.Must(t, rehearsal.Stop()) }()

	// The example's operator may create and patch Services.
	operator := newOperatorClient(t, rehearsal)
	name := metav1.ObjectMeta{Namespace: "default", Name: "web"}
	service := &corev1.Service{ObjectMeta: name, Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}}}
	harness.Must(t, operator.Create(t.Context(), service))
	rehearsal.flushAuditLog()
	before := writes.State()

	setLabel := func(value string) error {
		partial := &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Service"}, ObjectMeta: name}
		patch := client.RawPatch(types.MergePatchType, []byte(`{"metadata": {"labels": {"started": "`+value+`"}}}`))
		return operator.Patch(t.Context(), partial, patch)
	}
	harness.Must(t, setLabel("today"))
	harness.Must(t, setLabel("today")) // changes nothing
	invalidErr := setLabel("not a valid label")
	rehearsal.flushAuditLog()
	after := writes.State()

	expect.Equal(t, "changed fields", written.Describe(after.ChangedSince(before)), "\tService default/web: metadata.labels.started")
	expect.Equal(t, "number of changes", after.Changes-before.Changes, 1)
	expect.Equal(t, "the last patch is invalid", apierrors.IsInvalid(invalidErr), true)
	expect.Equal(t, "number of rejections", len(after.Rejections), 1)
}
