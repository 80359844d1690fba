// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package children_test

import (
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A field that somebody else adds to a child can be invalid together with the desired fields, such
// as a second handler in a probe. Apply then repairs the child: it resets that part with patches.
// The fake server does not validate, so the tests inject its errors by the name of the request.

const containerPath = "spec.template.spec.containers[0]."

var errTwoHandlers = keeptest.InvalidFieldsError("may not specify more than 1 handler type",
	containerPath+"readinessProbe.grpc")

func mainContainer(db *appsv1.StatefulSet) *corev1.Container {
	return &db.Spec.Template.Spec.Containers[0]
}

func storedMainContainer(f *keeptest.Fixture) *corev1.Container {
	stored := &appsv1.StatefulSet{ObjectMeta: keeptest.Named("db")}
	f.Reload(stored)
	return mainContainer(stored)
}

func dbWithGRPCProbe() *appsv1.StatefulSet {
	db := keeptest.DbStatefulSet("1Gi")
	handler := corev1.ProbeHandler{GRPC: &corev1.GRPCAction{Port: 9}}
	mainContainer(db).ReadinessProbe = &corev1.Probe{ProbeHandler: handler}
	return db
}

// createDBWithUsersTCPProbe applies the StatefulSet "db", to which a user then adds a TCP probe and
// a sidecar. Applies fail with errTwoHandlers for as long as it has that probe.
func createDBWithUsersTCPProbe(f *keeptest.Fixture) *appsv1.StatefulSet {
	db := keeptest.DbStatefulSet("1Gi")
	keeptest.Must(f.T, applyWithReplace(f, db))
	f.PatchAsUser(db, `{"spec":{"template":{"spec":{"containers":[
		{"name":"main","image":"db","readinessProbe":{"tcpSocket":{"port":9}}},
		{"name":"sidecar","image":"proxy"}]}}}}`)
	f.Hooks["apply StatefulSet db"] = func() error {
		if probe := storedMainContainer(f).ReadinessProbe; probe != nil && probe.TCPSocket != nil {
			return errTwoHandlers
		}
		return nil
	}
	return db
}

// A child that can be repaired is not deleted, even if it has the rule Replace.
func TestRepairComesBeforeReplacement(t *testing.T) {
	const patchRequest = "patch StatefulSet db"
	for _, interrupted := range []bool{false, true} {
		t.Run(fmt.Sprint("interrupted=", interrupted), func(t *testing.T) {
			f := keeptest.NewFixture(t)
			existing := createDBWithUsersTCPProbe(f)
			if interrupted {
				// Let the first patch of the repair pass, and fail the second.
				f.BeforeNext(patchRequest, func() { f.FailRequest(patchRequest, keeptest.ErrUnavailable) })
				keeptest.WantUnavailable(t, applyWithReplace(f, dbWithGRPCProbe()))
				delete(f.Hooks, patchRequest)
			}

			keeptest.Must(t, applyWithReplace(f, dbWithGRPCProbe()))

			// The operator owns the repaired probe, so an apply without it removes it.
			db := keeptest.DbStatefulSet("1Gi")
			keeptest.Must(t, applyWithReplace(f, db))
			expect.Equal(t, "UID", db.UID, existing.UID)
			expect.Equal(t, "containers, with the sidecar", len(db.Spec.Template.Spec.Containers), 2)
			if probe := mainContainer(db).ReadinessProbe; probe != nil {
				expect.Equal(t, "gRPC probe", probe.GRPC, nil)
			}
		})
	}
}

func TestFailedRepairLeavesTheChildUnchanged(t *testing.T) {
	t.Run("the patch fails", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		existing := createDBWithUsersTCPProbe(f)
		f.FailRequest("patch StatefulSet db", keeptest.ErrUnavailable)

		err := applyWithReplace(f, dbWithGRPCProbe())

		keeptest.WantUnavailable(t, err)
		f.WantUnchanged(existing)
	})
	t.Run("the desired child is invalid itself", func(t *testing.T) {
		f := keeptest.NewFixture(t)
		existing := createDBWithUsersTCPProbe(f)
		f.FailRequest("dry-run create StatefulSet db", errTwoHandlers)

		err := applyWithReplace(f, dbWithGRPCProbe())

		keeptest.WantReason(t, err, "Refused")
		f.WantUnchanged(existing)
	})
	for _, request := range []string{"live get StatefulSet db", "patch StatefulSet db"} {
		t.Run("orphaned between the first live get and the next "+request, func(t *testing.T) {
			f := keeptest.NewFixture(t)
			existing := createDBWithUsersTCPProbe(f)
			orphan := func() { f.PatchAsUser(existing, keeptest.RemoveOwners) }
			f.BeforeNext("live get StatefulSet db", func() { f.BeforeNext(request, orphan) })

			err := applyWithReplace(f, dbWithGRPCProbe())

			keeptest.WantReason(t, err, "NameTaken")
			f.WantUnchanged(existing)
		})
	}
}

// If a new child would be rejected for the same field, replacing the stored one cannot help, so the
// error must not suggest it.
func TestInvalidChildGetsNoAdviceToReplaceIt(t *testing.T) {
	f := keeptest.NewFixture(t)
	existing := createDBWithUsersTCPProbe(f)
	f.FailRequest("dry-run create StatefulSet db", errTwoHandlers)

	err := f.ApplyChildren(dbWithGRPCProbe())

	keeptest.WantReason(t, err, "Refused")
	keeptest.WantError(t, err, "readinessProbe.grpc")
	if strings.Contains(err.Error(), "keep.Replace") {
		t.Errorf("got the error %q, want one that does not suggest keep.Replace", err)
	}
	f.WantUnchanged(existing)
}

// A repair resets the rejected fields in one patch. If it cannot, the child stays unchanged.
func TestRepairResetsEachRejectedFieldOrNone(t *testing.T) {
	const variable, probe = containerPath + "env[0].value", containerPath + "readinessProbe.grpc"
	f := keeptest.NewFixture(t)
	existing := createDBWithUsersTCPProbe(f)

	// There is nothing to reset for the variable, so the error suggests Replace.
	f.FailRequest("apply StatefulSet db", keeptest.InvalidFieldsError("", variable))
	keeptest.WantError(t, f.ApplyChildren(dbWithGRPCProbe()), "keep.Replace")

	// The probe does get a patch. If a policy denies that, the original rejection is reported.
	f.FailRequest("apply StatefulSet db", keeptest.InvalidFieldsError("", variable, probe))
	f.FailRequest("patch StatefulSet db", keeptest.ErrDenied)
	keeptest.WantError(t, f.ApplyChildren(dbWithGRPCProbe()), "readinessProbe.grpc")
	f.WantUnchanged(existing)

	// Nothing is repaired for an owner that is being deleted.
	delete(f.Hooks, "patch StatefulSet db")
	f.StartDeletingSite()
	keeptest.WantReason(t, f.ApplyChildren(dbWithGRPCProbe()), "Refused")
	f.WantUnchanged(existing)
}

// Server-side apply turns an object that loses its last field into null, which a schema may reject.
// Apply then reaches the empty object in two steps.
func TestEmptiedObjectIsRemovedAndAddedAgain(t *testing.T) {
	f := keeptest.NewFixture(t)
	existing := keeptest.DbStatefulSet("1Gi")
	mainContainer(existing).SecurityContext = &corev1.SecurityContext{Privileged: new(false)}
	f.MustApply(existing)

	cause := field.Invalid(field.NewPath(containerPath+"securityContext"), "null", `must be of type object: "null"`)
	var storedBeforeApply []*corev1.SecurityContext
	f.OnRequest("apply StatefulSet db", func() error {
		storedBeforeApply = append(storedBeforeApply, storedMainContainer(f).SecurityContext)
		if len(storedBeforeApply) == 1 {
			return apierrors.NewInvalid(schema.GroupKind{}, "db", field.ErrorList{cause})
		}
		return nil
	})
	emptied := keeptest.DbStatefulSet("1Gi")
	mainContainer(emptied).SecurityContext = &corev1.SecurityContext{}

	f.MustApply(emptied)

	if got := len(storedBeforeApply); got != 3 {
		t.Fatalf("got %d applies, want 3: one is rejected, one removes the object, one adds it", got)
	}
	expect.Equal(t, "securityContext before the last apply", storedBeforeApply[2], nil)
	expect.Equal(t, "securityContext after it", mainContainer(emptied).SecurityContext, &corev1.SecurityContext{})
}
