// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package database_test

import (
	"bytes"
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

var seeds = flag.Uint64("seeds", 4, "how many seeds TestNoDataIsLost tries")

const (
	stepsPerSeed  = 25
	backupPVCName = "shop-backup"
	dataPVCName   = "data-shop-server-0"

	// foreignMarker is in the names of the objects that the operator must never write to.
	foreignMarker = "foreign"
)

// TestNoDataIsLost runs a random sequence of steps for each seed. A step is something that users,
// their tools or accidents do to a Database. Between the steps, the operator crashes and reads
// outdated objects. These rules must hold:
//
//   - After each reconcile, the password and the PVCs are still the same (checkData).
//   - The operator never writes to somebody else's object.
//   - Once the faults stop, the operator recovers by itself.
//
// To repeat seed 7, pass -seeds=8 -run 'TestNoDataIsLost/seed_7$' -v. The cluster's timing also
// affects the sequence, so that can take several tries. To add a step, add a method to the list.
func TestNoDataIsLost(t *testing.T) {
	t.Parallel()
	for seed := range *seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			f := &dataFixture{
				T:           t,
				random:      rand.New(rand.NewPCG(seed, 0)),
				ns:          createNamespace(t),
				largestSize: 1,
				pvcUIDs:     map[string]types.UID{},
			}
			f.operator = newFaultyOperator(f)
			harness.Must(t, live.Create(t.Context(), newDatabase(f.ns)))

			steps := []func(){ // a step that is listed twice is twice as likely
				f.changeSpec, f.changeSpec,
				f.editByHand, f.editByHand,
				f.addForeignObjects,
				f.takeAName,
				f.restore,
				f.deleteAndCreate,
				f.awaitRecovery,
			}
			for range stepsPerSeed {
				for range f.random.IntN(4) {
					f.reconcileWithFaults()
				}
				step := steps[f.random.IntN(len(steps))]
				step()
			}

			f.awaitRecovery()
			if _, known := f.pvcUIDs[backupPVCName]; !known || f.password == nil {
				t.Error("there was no data to lose")
			}
		})
	}
}

// dataFixture is a namespace with a Database, and what the test knows of its data.
type dataFixture struct {
	*testing.T
	random      *rand.Rand
	operator    *faultyOperator
	ns          string
	largestSize int // of all requests for storage so far, in Gi

	// The data that checkData has seen, and that must not change.
	password []byte
	pvcUIDs  map[string]types.UID // by name
}

func (f *dataFixture) pvc(name string) *corev1.PersistentVolumeClaim {
	return &corev1.PersistentVolumeClaim{ObjectMeta: objectMeta(f.ns, name)}
}

// checkData fails if data that has existed is gone, is going, or has changed. It remembers new
// data.
func (f *dataFixture) checkData() {
	secret := &corev1.Secret{ObjectMeta: objectMeta(f.ns, "shop-password")}
	readIfExists(f.T, secret)
	if f.password != nil && !bytes.Equal(secret.Data["password"], f.password) {
		f.Fatalf("the password is %q, and was %q", secret.Data["password"], f.password)
	}
	f.password = secret.Data["password"]

	for _, name := range []string{backupPVCName, dataPVCName} {
		claim := f.pvc(name)
		exists := readIfExists(f.T, claim)
		wantUID, existed := f.pvcUIDs[name]
		if existed && claim.UID != wantUID {
			f.Fatalf("the PVC %s is gone or replaced: got UID %q, want %q", name, claim.UID, wantUID)
		}
		if existed && claim.DeletionTimestamp != nil {
			f.Fatalf("the PVC %s is being deleted", name)
		}
		if exists {
			f.pvcUIDs[name] = claim.UID
		}
	}
}

// reconcileWithFaults runs a reconcile that may read outdated objects, and may crash after a write.
func (f *dataFixture) reconcileWithFaults() {
	crashAfterWrites := 1 + f.random.IntN(12)
	staleReads := f.random.IntN(3) == 0
	err := f.operator.reconcile(crashAfterWrites, staleReads)
	f.Logf("a reconcile: %.200v", err)
	f.simulateControllers()
	f.checkData()
}

// reconcileWithoutFaults gives the controllers of Kubernetes some time, and then runs a reconcile.
func (f *dataFixture) reconcileWithoutFaults() error {
	f.simulateControllers()
	if hasCluster {
		// A reconcile sends 20 requests, so a tight loop would slow down those controllers.
		time.Sleep(100 * time.Millisecond)
	}
	err := f.operator.reconcile(noCrash, false)
	f.checkData()
	return err
}

// awaitRecovery asks for a size that shrinks no PVC, and reconciles until the Database is ready.
func (f *dataFixture) awaitRecovery() {
	f.Log("recover")
	db := newDatabase(f.ns)
	harness.Must(f, mergePatch(f.T, db, fmt.Sprintf(`{"spec":{"storage":"%dGi"}}`, f.largestSize)))

	want := "Reconciled"
	if !hasCluster {
		want = "ChildNotReady" // the server gets no pod
	}
	harness.Eventually(f, "the operator recovers", func() error {
		err := f.reconcileWithoutFaults()
		if err != nil {
			return err
		}
		return checkReadyReason(f.T, db, want)
	})
}

// changeSpec changes the storage, the image or the replicas of the Database.
func (f *dataFixture) changeSpec() {
	// The size changes by -1, 0 or +1. The operator must refuse a smaller one.
	size := max(1, f.largestSize-1+f.random.IntN(3))
	changes := []string{
		fmt.Sprintf(`"storage":"%dGi"`, size),
		fmt.Sprintf(`"image":"shop:%d"`, f.random.IntN(3)),
		fmt.Sprintf(`"replicas":%d,"maxReplicas":%d`, 1+f.random.IntN(2), f.random.IntN(4)),
	}
	change := changes[f.random.IntN(len(changes))]

	f.Log("change the spec:", change)
	f.largestSize = max(f.largestSize, size)
	harness.Must(f, mergePatch(f.T, newDatabase(f.ns), `{"spec":{`+change+`}}`))
}

// editByHand changes or deletes one of the children, if it exists.
func (f *dataFixture) editByHand() {
	server := &appsv1.StatefulSet{ObjectMeta: objectMeta(f.ns, "shop-server")}
	var err error
	switch f.random.IntN(5) {
	case 0:
		f.Log("change the port")
		service := &corev1.Service{ObjectMeta: server.ObjectMeta}
		err = mergePatch(f.T, service, `{"spec":{"ports":[{"name":"postgres","port":1}]}}`)
	case 1:
		f.Log("change the probe")
		const patch = `[{"op": "replace", "path": "/spec/template/spec/containers/0/readinessProbe",
			"value": {"tcpSocket": {"port": 1}}}]`
		err = live.Patch(f.Context(), server, client.RawPatch(types.JSONPatchType, []byte(patch)))
	case 2:
		f.Log("delete the StatefulSet")
		err = live.Delete(f.Context(), server)
	case 3:
		f.Log("label the password")
		secret := &corev1.Secret{ObjectMeta: objectMeta(f.ns, "shop-password")}
		err = mergePatch(f.T, secret, `{"metadata":{"labels":{"team":"shop"}}}`)
	case 4:
		f.Log("enlarge the claim")
		claim := f.pvc(backupPVCName)
		if readIfExists(f.T, claim) && claim.Status.Phase == corev1.ClaimBound {
			f.largestSize++
			patch := fmt.Sprintf(`{"spec":{"resources":{"requests":{"storage":"%dGi"}}}}`, f.largestSize)
			err = mergePatch(f.T, claim, patch)
		}
	}
	harness.Must(f, client.IgnoreNotFound(err))
}

// addForeignObjects creates objects that the operator could mistake for its children, because they
// have the same labels and similar names.
func (f *dataFixture) addForeignObjects() {
	f.Log("add foreign objects")
	original := &corev1.Service{ObjectMeta: objectMeta(f.ns, "shop-server")}
	readIfExists(f.T, original)
	lookalike := metav1.ObjectMeta{
		Namespace:    f.ns,
		GenerateName: dataPVCName + "-" + foreignMarker,
		Labels:       original.Labels,
	}

	claim := &corev1.PersistentVolumeClaim{ObjectMeta: lookalike}
	claim.Spec.AccessModes = []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}
	claim.Spec.Resources.Requests = corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Mi")}
	binding := &rbacv1.ClusterRoleBinding{ObjectMeta: lookalike}
	binding.Namespace = ""
	binding.RoleRef = rbacv1.RoleRef{Kind: "ClusterRole", Name: "view"}
	for _, obj := range []client.Object{claim, &corev1.Secret{ObjectMeta: lookalike}, binding} {
		harness.Must(f, live.Create(f.Context(), obj))
	}
}

// takeAName puts a foreign object in the place of a child for some reconciles.
func (f *dataFixture) takeAName() {
	f.Log("take the name of the Service")
	foreign := &corev1.Service{ObjectMeta: objectMeta(f.ns, "shop-server")}
	foreign.Spec.ClusterIP = corev1.ClusterIPNone
	harness.Must(f, client.IgnoreNotFound(live.Delete(f.Context(), foreign)))
	harness.Must(f, live.Create(f.Context(), foreign))

	version := foreign.ResourceVersion
	f.reconcileWithFaults()
	f.reconcileWithFaults()

	if !readIfExists(f.T, foreign) || foreign.ResourceVersion != version {
		f.Fatalf("the foreign Service was deleted or changed: %v", foreign)
	}
	harness.Must(f, live.Delete(f.Context(), foreign))
}

// deleteAndCreate deletes the Database with a random propagation policy, and creates it again.
func (f *dataFixture) deleteAndCreate() {
	policies := []metav1.DeletionPropagation{
		metav1.DeletePropagationBackground,
		metav1.DeletePropagationForeground,
		metav1.DeletePropagationOrphan,
	}
	policy := policies[f.random.IntN(len(policies))]
	f.Log("delete the Database, and create it again:", policy)

	db := newDatabase(f.ns)
	harness.Must(f, live.Delete(f.Context(), db, client.PropagationPolicy(policy)))
	f.reconcileWithFaults()
	harness.Eventually(f, "the Database is gone", func() error {
		err := f.reconcileWithoutFaults()
		if readIfExists(f.T, db) {
			return fmt.Errorf("it has the status %v after %w", db.Status, err)
		}
		return nil
	})

	f.simulateControllers()
	harness.Must(f, live.Create(f.Context(), newDatabase(f.ns)))
}
