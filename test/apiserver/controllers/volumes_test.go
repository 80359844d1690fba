// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controllers

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	core "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"
	storagedefaults "k8s.io/kubernetes/pkg/apis/storage/v1"
)

// An operator that annotates a new claim can make the binder's first write conflict. The claim must
// still get its volume before the fault explorer, after five seconds, takes it for stuck.
func TestVolumeIsProvisionedAfterAConflict(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		class := StorageClass()
		storagedefaults.SetDefaults_StorageClass(class) // as a real server would
		client := fake.NewClientset(class)
		conflicts := 0
		client.PrependReactor("update", "persistentvolumeclaims", func(action clienttesting.Action) (bool, runtime.Object, error) {
			if conflicts > 0 {
				return false, nil, nil
			}
			conflicts++
			return true, nil, apierrors.NewConflict(action.GetResource().GroupResource(), "data", errors.New("it has been modified"))
		})

		ctx, cancel := context.WithCancel(t.Context())
		s := &Set{ctx: ctx, client: client, shared: informers.NewSharedInformerFactory(client, 0)}
		defer s.running.Wait()
		defer s.shared.Shutdown()
		defer cancel()
		if err := startVolumes(s); err != nil {
			t.Fatal(err)
		}
		s.shared.Start(ctx.Done())
		synctest.Sleep(1700 * time.Millisecond) // so that the claim doesn't arrive just before a resync

		claim := &core.PersistentVolumeClaim{
			ObjectMeta: metav1.ObjectMeta{
				Name: "data", Namespace: "default", UID: "1", ResourceVersion: "1",
				Finalizers: []string{"kubernetes.io/pvc-protection"},
			},
			Spec: core.PersistentVolumeClaimSpec{StorageClassName: &class.Name},
		}
		if _, err := client.CoreV1().PersistentVolumeClaims("default").Create(ctx, claim, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
		synctest.Sleep(2 * time.Second)

		volumes, err := client.CoreV1().PersistentVolumes().List(ctx, metav1.ListOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if conflicts != 1 || len(volumes.Items) != 1 {
			t.Errorf("got %d volumes after %d conflicts, want 1 after 1", len(volumes.Items), conflicts)
		}
	})
}
