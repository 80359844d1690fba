// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controllers

import (
	"errors"

	apiextensions "k8s.io/apiextensions-apiserver/pkg/client/clientset/clientset"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/metadata"
	"k8s.io/kubernetes/pkg/controller/storageversionmigrator"
	"k8s.io/kubernetes/pkg/features"
)

// migratorName is the field manager of the storage version migrator, as in a real cluster.
const migratorName = "storage-version-migrator-controller"

// startMigrator starts the three controllers that carry out a StorageVersionMigration. They find the objects in the cache of the
// garbage collector, so they do not run without it.
func startMigrator(s *Set) error {
	objects, objectsErr := dynamic.NewForConfig(s.config)
	contents, contentsErr := metadata.NewForConfig(s.config)
	extensions, extensionsErr := apiextensions.NewForConfig(s.config)
	if err := errors.Join(objectsErr, contentsErr, extensionsErr); err != nil {
		return err
	}
	s.running.Go(func() {
		<-s.started // the garbage collector may be later in the list
		if s.graph == nil || !utilfeature.DefaultFeatureGate.Enabled(features.StorageVersionMigrator) {
			return
		}
		// The server does not wait for this factory, so it also starts if a flag turns the API off.
		own := informers.NewSharedInformerFactory(s.client, 0)
		defer own.Shutdown()
		migrations := own.Storagemigration().V1().StorageVersionMigrations()
		writer := storageversionmigrator.NewSVMController(s.ctx, s.client, objects, migrations, migratorName, s.mapper, s.graph)
		marker := storageversionmigrator.NewResourceVersionController(s.ctx, s.client, s.client.Discovery(), contents, migrations, s.mapper)
		runner := storageversionmigrator.NewCustomResourceController(s.ctx, s.client, migrations, extensions.ApiextensionsV1().CustomResourceDefinitions())
		own.Start(s.ctx.Done())
		s.running.Go(func() { writer.Run(s.ctx) })
		s.running.Go(func() { marker.Run(s.ctx) })
		runner.Run(s.ctx)
	})
	return nil
}
