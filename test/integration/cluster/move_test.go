// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"context"
	"fmt"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/cluster/recorder"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/examples/guides/movetokeep/before"
	"github.com/wherry-dev/wherry/examples/guides/movetokeep/database"
	"github.com/wherry-dev/wherry/examples/guides/movetokeep/step1"
	"github.com/wherry-dev/wherry/examples/guides/movetokeep/step2"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// These tests run the code and the commands of docs/move-to-keep.md.

var (
	oldRelease = operatorRelease{"before", func(c client.Client, events recorder.EventRecorder) reconcile.Reconciler {
		return &before.Reconciler{Client: c, Events: events}
	}}
	step1Release = operatorRelease{"step1", func(c client.Client, events recorder.EventRecorder) reconcile.Reconciler {
		return &step1.Reconciler{Client: c, Events: events}
	}}
	step2Release = operatorRelease{"step2", func(c client.Client, events recorder.EventRecorder) reconcile.Reconciler {
		return &step2.Reconciler{Client: c, Events: events}
	}}
)

// Arguments for awaitStatus.
const (
	statusRunning     = "Ready=True/Running"
	statusOldStarting = "Ready=False/Starting"
	statusStarting    = "Ready=False/Starting Reconciling=True/Starting"
	statusRefused     = "Ready=False/Refused Stalled=True/Refused"
)

// invalidSpec makes the API server reject the StatefulSet.
const invalidSpec = `{"spec":{"minReadySeconds":-1}}`

// No step, rollback or second upgrade changes the password or a pod. After each, Ready follows the
// pods, and the operator comes to rest.
//
// The test is not parallel, because the page's commands act on all namespaces.
func TestMoveToKeep(t *testing.T) {
	f := newMoveFixture(t)

	t.Log("the old release")
	original := f.useOldRelease()
	f.wantHealthy(original, statusOldStarting)
	expect.Contains(t, "field managers", f.runFromPage("--show-managed-fields"), `"manager"`)

	t.Log("step 1")
	f.deploy(step1Release)
	f.wantHealthy(original, statusOldStarting)

	t.Log("step 2")
	f.deploy(step2Release)
	f.wantHealthy(original, statusStarting)

	t.Log("a rollback of a stalled Database, during which the StatefulSet gains a field")
	f.edit(f.db, invalidSpec)
	f.awaitStatus(statusRefused)
	f.stop()
	f.edit(f.db, `{"spec":{"minReadySeconds":1}}`)
	f.deploy(oldRelease)
	f.awaitStatus(statusRunning + " Stalled=True/Refused")
	f.runFromPage("--subresource=status")
	f.runFromPage("kubectl label")
	f.wantHealthy(original, statusOldStarting)
	expect.Equal(t, "minReadySeconds after the rollback", f.server().Spec.MinReadySeconds, 1)

	t.Log("the second upgrade, after which that field can be removed")
	f.deploy(step2Release)
	f.edit(f.db, `{"spec":{"minReadySeconds":null}}`)
	f.wantHealthy(original, statusStarting)
	expect.Equal(t, "minReadySeconds after its removal", f.server().Spec.MinReadySeconds, 0)
}

// Users can skip the release with step 1. The password also survives being named in the spec, and
// the deletion of its Database.
func TestMoveToKeepRetainsThePassword(t *testing.T) {
	t.Parallel()
	f := newMoveFixture(t)
	original := f.useOldRelease()

	f.deploy(step2Release)
	f.edit(f.db, `{"spec":{"existingSecret":"shop-password"}}`)
	f.wantHealthy(original, statusStarting)

	server := f.server()
	harness.Must(t, f.live.Delete(t.Context(), f.db))
	awaitGone(t, server)
	expect.Equal(t, "owners of the Secret", len(f.secret().OwnerReferences), 0)
	expect.Equal(t, "password", string(f.secret().Data["password"]), original.password)
}

// A Secret that a user has created in advance blocks nothing, and is never written.
func TestMoveToKeepLeavesTheSecretOfAUserAlone(t *testing.T) {
	t.Parallel()
	f := newMoveFixture(t)
	theirs := database.Password(f.db)
	create(t, theirs)

	for _, release := range []operatorRelease{oldRelease, step1Release, step2Release} {
		f.deploy(release)

		f.awaitStatus(statusRunning)
		expect.Equal(t, release.dir+": resourceVersion of the Secret", f.secret().ResourceVersion, theirs.ResourceVersion)
	}
}

// Each release gives a new Database a password, a server and the same event.
func TestMoveToKeepWithANewDatabase(t *testing.T) {
	t.Parallel()
	for _, release := range []operatorRelease{oldRelease, step1Release, step2Release} {
		t.Run(release.dir, func(t *testing.T) {
			f := newMoveFixture(t)

			f.deploy(release)

			f.awaitStatus(statusRunning)
			expect.Equal(t, "has a password", len(f.secret().Data["password"]) > 0, true)
			eventually(t, "the event is recorded", func() error {
				var events corev1.EventList
				ofDatabase := client.MatchingFields{"involvedObject.kind": "Database"}
				harness.Must(t, c.List(t.Context(), &events, client.InNamespace(f.db.Namespace), ofDatabase))
				if len(events.Items) != 1 || events.Items[0].Message != "Created shop" {
					return fmt.Errorf("got %v, want one with the message Created shop", events.Items)
				}
				return nil
			})
		})
	}
}

// A phase follows the work, both with and without keep.Status.
func TestMoveToKeepWithAPhase(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		reconcile                func(*step2.Reconciler, context.Context, *database.Database) (ctrl.Result, error)
		running, pending, failed string
	}{
		"beside conditions": {
			reconcile: func(r *step2.Reconciler, ctx context.Context, db *database.Database) (ctrl.Result, error) {
				return keep.Status(ctx, r.Client, db, r.SyncWithPhase)
			},
			running: "Running " + statusRunning, pending: "Pending " + statusStarting, failed: "Failed " + statusRefused,
		},
		"alone": {
			reconcile: (*step2.Reconciler).SyncAndWriteStatus,
			running:   "Running", pending: "Pending", failed: "Failed",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			f := newMoveFixture(t)
			release := step2Release
			release.newReconciler = func(c client.Client, events recorder.EventRecorder) reconcile.Reconciler {
				r := &step2.Reconciler{Client: c, Events: events}
				return reconcile.Func(func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
					db := &database.Database{}
					if err := r.Get(ctx, req.NamespacedName, db); err != nil {
						return ctrl.Result{}, err
					}
					return test.reconcile(r, ctx, db)
				})
			}

			f.deploy(release)
			f.awaitStatus(test.running)

			f.breakPod()
			f.awaitStatus(test.pending)
			f.awaitRest()

			f.edit(f.db, invalidSpec)
			f.awaitStatus(test.failed)
		})
	}
}

// databaseState is what a change of the release must leave as it is.
type databaseState struct {
	password string
	revision string // of the pod template
	pods     map[string]types.UID
}

func (f *moveFixture) state() databaseState {
	state := databaseState{
		password: string(f.secret().Data["password"]),
		revision: f.server().Status.UpdateRevision,
		pods:     map[string]types.UID{},
	}
	for _, pod := range pods(f.T, f.db.Namespace, "shop") {
		state.pods[pod.Name] = pod.UID
	}
	return state
}

// useOldRelease runs the old release, and makes three changes that it ignores. The StatefulSet then
// differs from a new one in its replicas, and in the size and the labels of its claim template.
func (f *moveFixture) useOldRelease() databaseState {
	f.deploy(oldRelease)
	f.edit(f.db, `{"spec":{"version":"2","storage":"2Gi"}}`)
	server := f.server()
	f.edit(server, `{"spec":{"replicas":2}}`)

	awaitObject(f.T, server, "version 2 has rolled out", func() bool {
		return imageOf(server) == "example.com/database:2" && keep.Ready(server) == nil
	})
	return f.state()
}

func imageOf(server *appsv1.StatefulSet) string { return server.Spec.Template.Spec.Containers[0].Image }

// breakPod makes the first pod not ready until heal is called.
func (f *moveFixture) breakPod() (heal func()) {
	pod := &corev1.Pod{ObjectMeta: objectMeta(f.db.Namespace, "shop-0")}
	f.edit(pod, `{"metadata":{"annotations":{"wherry.dev/simulate":"not-ready"}}}`)
	return func() { f.edit(pod, `{"metadata":{"annotations":{"wherry.dev/simulate":null}}}`) }
}

// wantHealthy checks that Ready follows a pod, that the operator rests whether or not the pod is
// ready, and that the password and the pods are the original ones.
func (f *moveFixture) wantHealthy(original databaseState, statusWithBrokenPod string) {
	f.Helper()
	f.awaitStatus(statusRunning)

	heal := f.breakPod()
	f.awaitStatus(statusWithBrokenPod)
	f.awaitRest()

	heal()
	f.awaitStatus(statusRunning)
	f.awaitRest()

	expect.Equal(f, "password and pods", f.state(), original)
}
