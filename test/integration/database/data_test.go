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
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

var seeds = flag.Uint64("seeds", 4, "how many seeds TestNoDataIsLost tries")

const (
	stepsPerSeed = 25
	backupName   = "shop-backup"
	dataName     = "data-shop-server-0"
)

// TestNoDataIsLost does to a Database what users, their tools and accidents do, while the operator crashes and reads outdated objects.
// The password and the claims must stay, and no foreign object may be written. In the end, the operator must recover by itself.
func TestNoDataIsLost(t *testing.T) {
	t.Parallel()
	for seed := range *seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			w := &world{T: t, random: rand.New(rand.NewPCG(seed, 0)), ns: newNamespace(t), claims: map[string]types.UID{}, size: 1}
			w.operator = newOperator(w)
			harness.Must(t, live.Create(t.Context(), shop(w.ns)))
			steps := []func(){
				w.changeSpec, w.changeSpec, w.editByHand, w.editByHand, w.addForeignObjects, w.takeAName, w.restore, w.deleteAndCreate, w.recover,
			}
			for range stepsPerSeed {
				for range w.random.IntN(4) {
					w.reconcileBadly()
				}
				steps[w.random.IntN(len(steps))]()
			}
			w.recover()
			if _, known := w.claims[backupName]; !known || w.password == nil {
				t.Error("there was no data to lose")
			}
		})
	}
}

// world is a namespace with a Database, and what the test knows of its data.
type world struct {
	*testing.T
	random   *rand.Rand
	operator *operator
	ns       string
	size     int // the largest that anybody has asked for, in Gi

	password []byte
	claims   map[string]types.UID
}

func (w *world) claim(name string) *corev1.PersistentVolumeClaim {
	return &corev1.PersistentVolumeClaim{ObjectMeta: named(w.ns, name)}
}

// checkData fails if data that has existed is gone, is going, or has changed. It remembers new data.
func (w *world) checkData() {
	secret := &corev1.Secret{ObjectMeta: named(w.ns, "shop-password")}
	read(w.T, secret)
	if w.password != nil && !bytes.Equal(secret.Data["password"], w.password) {
		w.Fatalf("the password is %q, and was %q", secret.Data["password"], w.password)
	}
	w.password = secret.Data["password"]
	for _, name := range []string{backupName, dataName} {
		claim := w.claim(name)
		exists := read(w.T, claim)
		was, known := w.claims[name]
		if known && (claim.UID != was || claim.DeletionTimestamp != nil) {
			w.Fatalf("the claim %s had the UID %s, and is now %v", name, was, claim)
		}
		if exists {
			w.claims[name] = claim.UID
		}
	}
}

// reconcileBadly runs a reconcile that may read outdated objects, and may end after any write.
func (w *world) reconcileBadly() {
	err := w.operator.reconcile(1+w.random.IntN(12), w.random.IntN(3) == 0)
	w.Logf("a reconcile: %.200v", err)
	w.playControllers()
	w.checkData()
}

// reconcileWell runs a reconcile without a fault, after the controllers of Kubernetes have had some time.
func (w *world) reconcileWell() error {
	w.playControllers()
	if hasCluster {
		time.Sleep(100 * time.Millisecond) // a reconcile sends 20 requests, which would slow down those controllers
	}
	err := w.operator.reconcile(noCrash, false)
	w.checkData()
	return err
}

// recover asks for a size that is possible, and reconciles until the Database is as far as it can get.
func (w *world) recover() {
	w.Log("recover")
	db := shop(w.ns)
	harness.Must(w, merge(w.T, db, fmt.Sprintf(`{"spec":{"storage":"%dGi"}}`, w.size)))
	want := "Reconciled"
	if !hasCluster {
		want = "ChildNotReady" // the server gets no pod
	}
	harness.Eventually(w, "the operator recovers", func() error {
		err := w.reconcileWell()
		if err != nil {
			return err
		}
		return hasReason(w.T, db, want)
	})
}

func (w *world) changeSpec() {
	size := max(1, w.size-1+w.random.IntN(3)) // a smaller one must be refused
	changes := []string{
		fmt.Sprintf(`"storage":"%dGi"`, size),
		fmt.Sprintf(`"image":"shop:%d"`, w.random.IntN(3)),
		fmt.Sprintf(`"replicas":%d,"maxReplicas":%d`, 1+w.random.IntN(2), w.random.IntN(4)),
	}
	change := changes[w.random.IntN(len(changes))]
	w.Log("change the spec:", change)
	w.size = max(w.size, size)
	harness.Must(w, merge(w.T, shop(w.ns), `{"spec":{`+change+`}}`))
}

func (w *world) editByHand() {
	server := &appsv1.StatefulSet{ObjectMeta: named(w.ns, "shop-server")}
	var err error
	switch w.random.IntN(5) {
	case 0:
		w.Log("change the port")
		err = merge(w.T, &corev1.Service{ObjectMeta: server.ObjectMeta}, `{"spec":{"ports":[{"name":"postgres","port":1}]}}`)
	case 1:
		w.Log("change the probe")
		const patch = `[{"op":"replace","path":"/spec/template/spec/containers/0/readinessProbe","value":{"tcpSocket":{"port":1}}}]`
		err = live.Patch(w.Context(), server, client.RawPatch(types.JSONPatchType, []byte(patch)))
	case 2:
		w.Log("delete the StatefulSet")
		err = live.Delete(w.Context(), server)
	case 3:
		w.Log("label the password")
		err = merge(w.T, &corev1.Secret{ObjectMeta: named(w.ns, "shop-password")}, `{"metadata":{"labels":{"team":"shop"}}}`)
	case 4:
		w.Log("enlarge the claim")
		claim := w.claim(backupName)
		if read(w.T, claim) && claim.Status.Phase == corev1.ClaimBound {
			w.size++
			err = merge(w.T, claim, fmt.Sprintf(`{"spec":{"resources":{"requests":{"storage":"%dGi"}}}}`, w.size))
		}
	}
	harness.Must(w, client.IgnoreNotFound(err))
}

// addForeignObjects adds objects with the labels of children, and with names close to theirs. Only such names have the word "foreign".
func (w *world) addForeignObjects() {
	w.Log("add foreign objects")
	original := &corev1.Service{ObjectMeta: named(w.ns, "shop-server")}
	read(w.T, original)
	like := metav1.ObjectMeta{Namespace: w.ns, GenerateName: dataName + "-foreign", Labels: original.Labels}
	claim := &corev1.PersistentVolumeClaim{ObjectMeta: like}
	claim.Spec.AccessModes = []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}
	claim.Spec.Resources.Requests = corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Mi")}
	for _, obj := range []client.Object{claim, &corev1.Secret{ObjectMeta: like}, foreignBinding(like)} {
		harness.Must(w, live.Create(w.Context(), obj))
	}
}

// takeAName puts a foreign object in the place of a child for some reconciles.
func (w *world) takeAName() {
	w.Log("take the name of the Service")
	foreign := &corev1.Service{ObjectMeta: named(w.ns, "shop-server"), Spec: corev1.ServiceSpec{ClusterIP: corev1.ClusterIPNone}}
	harness.Must(w, client.IgnoreNotFound(live.Delete(w.Context(), foreign)))
	harness.Must(w, live.Create(w.Context(), foreign))
	version := foreign.ResourceVersion
	w.reconcileBadly()
	w.reconcileBadly()
	if !read(w.T, foreign) || foreign.ResourceVersion != version {
		w.Fatalf("the foreign Service was deleted or changed: %v", foreign)
	}
	harness.Must(w, live.Delete(w.Context(), foreign))
}

func (w *world) deleteAndCreate() {
	policies := []metav1.DeletionPropagation{
		metav1.DeletePropagationBackground, metav1.DeletePropagationForeground, metav1.DeletePropagationOrphan,
	}
	policy := policies[w.random.IntN(len(policies))]
	w.Log("delete the Database, and create it again:", policy)
	db := shop(w.ns)
	harness.Must(w, live.Delete(w.Context(), db, client.PropagationPolicy(policy)))
	w.reconcileBadly()
	harness.Eventually(w, "the Database is gone", func() error {
		err := w.reconcileWell()
		if read(w.T, db) {
			return fmt.Errorf("it has the status %v after %w", db.Status, err)
		}
		return nil
	})
	w.playControllers()
	harness.Must(w, live.Create(w.Context(), shop(w.ns)))
}
