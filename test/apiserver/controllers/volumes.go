// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controllers

import (
	"errors"
	"time"

	core "k8s.io/api/core/v1"
	storage "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	storagehelpers "k8s.io/component-helpers/storage/volume"
	csitranslation "k8s.io/csi-translation-lib"
	"k8s.io/klog/v2"
	"k8s.io/kubernetes/pkg/controller/volume/ephemeral"
	"k8s.io/kubernetes/pkg/controller/volume/expand"
	"k8s.io/kubernetes/pkg/controller/volume/persistentvolume"
	"k8s.io/kubernetes/pkg/controller/volume/pvcprotection"
	"k8s.io/kubernetes/pkg/controller/volume/pvprotection"
	"k8s.io/kubernetes/pkg/volume"
	"k8s.io/kubernetes/pkg/volume/csimigration"
)

const (
	// provisioner makes volumes that hold nothing. A StorageClass that names it has its claims bound.
	provisioner = "wherry.dev/simulated"
	// volumePeriod is how often claims and volumes are looked at without a reason. If somebody changes a
	// new claim while it is being provisioned, the binder tries again only then. With Kubernetes' 15
	// seconds, a test would take that claim for stuck.
	volumePeriod = time.Second
)

// StorageClass returns the class of claims that name none.
func StorageClass() *storage.StorageClass {
	return &storage.StorageClass{
		ObjectMeta:  metav1.ObjectMeta{Name: "standard", Annotations: map[string]string{"storageclass.kubernetes.io/is-default-class": "true"}},
		Provisioner: provisioner, AllowVolumeExpansion: new(true),
	}
}

// startVolumes binds claims to volumes, which it makes for classes of the provisioner above, and keeps those that are in use.
func startVolumes(s *Set) error {
	c := s.shared.Core().V1()
	binder, err := persistentvolume.NewController(s.ctx, persistentvolume.ControllerParameters{
		KubeClient: s.client, SyncPeriod: volumePeriod, VolumePlugins: []volume.VolumePlugin{simulated{}}, EnableDynamicProvisioning: true,
		VolumeInformer: c.PersistentVolumes(), ClaimInformer: c.PersistentVolumeClaims(), ClassInformer: s.shared.Storage().V1().StorageClasses(),
		PodInformer: c.Pods(), NodeInformer: c.Nodes(),
	})
	if err != nil {
		return err
	}
	s.running.Go(func() { binder.Run(s.ctx) })
	return errors.Join(
		s.run(pvcprotection.NewPVCProtectionController(s.ctx, c.PersistentVolumeClaims(), c.Pods(), s.client)),
		s.run(pvprotection.NewPVProtectionController(s.ctx, c.PersistentVolumes(), s.client)),
	)
}

// startExpander grows the volumes of the provisioner when their claims ask for more.
func startExpander(s *Set) error {
	names := csitranslation.New()
	c, err := expand.NewExpandController(s.ctx, s.client, s.shared.Core().V1().PersistentVolumeClaims(),
		[]volume.VolumePlugin{simulated{}}, names, csimigration.NewPluginManager(names))
	if err != nil {
		return err
	}
	s.running.Go(func() { c.Run(s.ctx) })
	return nil
}

// startEphemeralVolumes creates the claims for ephemeral volumes of pods.
func startEphemeralVolumes(s *Set) error {
	c := s.shared.Core().V1()
	return s.run(ephemeral.NewController(s.ctx, s.client, c.Pods(), c.PersistentVolumeClaims()))
}

// simulated is a volume plugin that stores nothing. The controllers call no method of the interface but those below.
type simulated struct{ volume.VolumePlugin }

func (simulated) Init(volume.VolumeHost) error                                 { return nil }
func (simulated) GetPluginName() string                                        { return provisioner }
func (simulated) RequiresFSResize() bool                                       { return false }
func (simulated) SupportsMountOption() bool                                    { return true }
func (simulated) NewDeleter(klog.Logger, *volume.Spec) (volume.Deleter, error) { return deleter{}, nil }
func (simulated) NewProvisioner(_ klog.Logger, o volume.VolumeOptions) (volume.Provisioner, error) {
	return provision(o), nil
}

func (simulated) CanSupport(s *volume.Spec) bool {
	return s.PersistentVolume != nil && s.PersistentVolume.Annotations[storagehelpers.AnnDynamicallyProvisioned] == provisioner
}

func (simulated) ExpandVolumeDevice(_ *volume.Spec, size, _ resource.Quantity) (resource.Quantity, error) {
	return size, nil
}

type provision volume.VolumeOptions

func (p provision) Provision(*core.Node, []core.TopologySelectorTerm) (*core.PersistentVolume, error) {
	return &core.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{Name: p.PVName},
		Spec: core.PersistentVolumeSpec{
			PersistentVolumeReclaimPolicy: p.PersistentVolumeReclaimPolicy, MountOptions: p.MountOptions,
			AccessModes: p.PVC.Spec.AccessModes, VolumeMode: p.PVC.Spec.VolumeMode, Capacity: p.PVC.Spec.Resources.Requests,
			PersistentVolumeSource: core.PersistentVolumeSource{HostPath: &core.HostPathVolumeSource{Path: "/simulated/" + p.PVName}},
		},
	}, nil
}

type deleter struct{ volume.Volume }

func (deleter) Delete() error { return nil }
