// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A field that somebody else adds to a child can be invalid together with the desired fields, such
// as a second handler in a probe. Apply then repairs the child: it resets that part with patches.
// The fake server does not validate, so the tests inject its errors by the name of the request.

const containerPath = "spec.template.spec.containers[0]."

var errTwoHandlers = invalidFieldsError("may not specify more than 1 handler type",
	containerPath+"readinessProbe.grpc")

func mainContainer(db *appsv1.StatefulSet) *corev1.Container {
	return &db.Spec.Template.Spec.Containers[0]
}

func (f *fixture) storedMainContainer() *corev1.Container {
	stored := &appsv1.StatefulSet{ObjectMeta: named("db")}
	f.reload(stored)
	return mainContainer(stored)
}

func dbWithGRPCProbe() *appsv1.StatefulSet {
	db := dbStatefulSet("1Gi")
	handler := corev1.ProbeHandler{GRPC: &corev1.GRPCAction{Port: 9}}
	mainContainer(db).ReadinessProbe = &corev1.Probe{ProbeHandler: handler}
	return db
}

// createDBWithUsersTCPProbe applies the StatefulSet "db", to which a user then adds a TCP probe and
// a sidecar. Applies fail with errTwoHandlers for as long as it has that probe.
func (f *fixture) createDBWithUsersTCPProbe() *appsv1.StatefulSet {
	db := dbStatefulSet("1Gi")
	must(f.t, f.applyWithReplace(db))
	f.patchAsUser(db, `{"spec":{"template":{"spec":{"containers":[
		{"name":"main","image":"db","readinessProbe":{"tcpSocket":{"port":9}}},
		{"name":"sidecar","image":"proxy"}]}}}}`)
	f.hooks["apply StatefulSet db"] = func() error {
		if probe := f.storedMainContainer().ReadinessProbe; probe != nil && probe.TCPSocket != nil {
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
			f := newFixture(t)
			existing := f.createDBWithUsersTCPProbe()
			if interrupted {
				// Let the first patch of the repair pass, and fail the second.
				f.beforeNext(patchRequest, func() { f.failRequest(patchRequest, errUnavailable) })
				wantUnavailable(t, f.applyWithReplace(dbWithGRPCProbe()))
				delete(f.hooks, patchRequest)
			}

			must(t, f.applyWithReplace(dbWithGRPCProbe()))

			// The operator owns the repaired probe, so an apply without it removes it.
			db := dbStatefulSet("1Gi")
			must(t, f.applyWithReplace(db))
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
		f := newFixture(t)
		existing := f.createDBWithUsersTCPProbe()
		f.failRequest("patch StatefulSet db", errUnavailable)

		err := f.applyWithReplace(dbWithGRPCProbe())

		wantUnavailable(t, err)
		f.wantUnchanged(existing)
	})
	t.Run("the desired child is invalid itself", func(t *testing.T) {
		f := newFixture(t)
		existing := f.createDBWithUsersTCPProbe()
		f.failRequest("dry-run create StatefulSet db", errTwoHandlers)

		err := f.applyWithReplace(dbWithGRPCProbe())

		wantReason(t, err, "Refused")
		f.wantUnchanged(existing)
	})
	for _, request := range []string{"live get StatefulSet db", "patch StatefulSet db"} {
		t.Run("orphaned between the first live get and the next "+request, func(t *testing.T) {
			f := newFixture(t)
			existing := f.createDBWithUsersTCPProbe()
			orphan := func() { f.patchAsUser(existing, removeOwners) }
			f.beforeNext("live get StatefulSet db", func() { f.beforeNext(request, orphan) })

			err := f.applyWithReplace(dbWithGRPCProbe())

			wantReason(t, err, "NameTaken")
			f.wantUnchanged(existing)
		})
	}
}

// If a new child would be rejected for the same field, replacing the stored one cannot help, so the
// error must not suggest it.
func TestInvalidChildGetsNoAdviceToReplaceIt(t *testing.T) {
	f := newFixture(t)
	existing := f.createDBWithUsersTCPProbe()
	f.failRequest("dry-run create StatefulSet db", errTwoHandlers)

	err := f.apply(dbWithGRPCProbe())

	wantReason(t, err, "Refused")
	wantError(t, err, "readinessProbe.grpc")
	if strings.Contains(err.Error(), "keep.Replace") {
		t.Errorf("got the error %q, want one that does not suggest keep.Replace", err)
	}
	f.wantUnchanged(existing)
}

// A repair resets the rejected fields in one patch. If it cannot, the child stays unchanged.
func TestRepairResetsEachRejectedFieldOrNone(t *testing.T) {
	const variable, probe = containerPath + "env[0].value", containerPath + "readinessProbe.grpc"
	f := newFixture(t)
	existing := f.createDBWithUsersTCPProbe()

	// There is nothing to reset for the variable, so the error suggests Replace.
	f.failRequest("apply StatefulSet db", invalidFieldsError("", variable))
	wantError(t, f.apply(dbWithGRPCProbe()), "keep.Replace")

	// The probe does get a patch. If a policy denies that, the original rejection is reported.
	f.failRequest("apply StatefulSet db", invalidFieldsError("", variable, probe))
	f.failRequest("patch StatefulSet db", errDenied)
	wantError(t, f.apply(dbWithGRPCProbe()), "readinessProbe.grpc")
	f.wantUnchanged(existing)

	// Nothing is repaired for an owner that is being deleted.
	delete(f.hooks, "patch StatefulSet db")
	f.startDeletingSite()
	wantReason(t, f.apply(dbWithGRPCProbe()), "Refused")
	f.wantUnchanged(existing)
}

// Server-side apply turns an object that loses its last field into null, which a schema may reject.
// Apply then reaches the empty object in two steps.
func TestEmptiedObjectIsRemovedAndAddedAgain(t *testing.T) {
	f := newFixture(t)
	existing := dbStatefulSet("1Gi")
	mainContainer(existing).SecurityContext = &corev1.SecurityContext{Privileged: new(false)}
	f.mustApply(existing)

	cause := field.Invalid(field.NewPath(containerPath+"securityContext"), "null", `must be of type object: "null"`)
	var storedBeforeApply []*corev1.SecurityContext
	f.onRequest("apply StatefulSet db", func() error {
		storedBeforeApply = append(storedBeforeApply, f.storedMainContainer().SecurityContext)
		if len(storedBeforeApply) == 1 {
			return apierrors.NewInvalid(schema.GroupKind{}, "db", field.ErrorList{cause})
		}
		return nil
	})
	emptied := dbStatefulSet("1Gi")
	mainContainer(emptied).SecurityContext = &corev1.SecurityContext{}

	f.mustApply(emptied)

	if got := len(storedBeforeApply); got != 3 {
		t.Fatalf("got %d applies, want 3: one is rejected, one removes the object, one adds it", got)
	}
	expect.Equal(t, "securityContext before the last apply", storedBeforeApply[2], nil)
	expect.Equal(t, "securityContext after it", mainContainer(emptied).SecurityContext, &corev1.SecurityContext{})
}
