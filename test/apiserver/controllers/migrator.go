// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controllers

import (
	"errors"

	apiextensions "k8s.io/apiextensions-api/pkg/client/clientset/clientset"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/metadata"
	"k8s.io/kubernetes/pkg/controller/storageversionmigrator"
	"k8s.io/kubernetes/pkg/features"
)

// migratorName is the field manager of the storage version migrator, as in a real cluster.
const migratorName = "storage-version-migrator-controller"

// startMigrator starts the three controllers that carry out a StorageVersionMigration, which
// rewrites all objects of a resource in its current storage version. The migration finds those
// objects in the garbage collector's cache, so the controllers run only if the garbage collector
// does.
func startMigrator(s *Set) error {
	dynamicClient, dynamicErr := dynamic.NewForConfig(s.config)
	metadataClient, metadataErr := metadata.NewForConfig(s.config)
	crdClient, crdErr := apiextensions.NewForConfig(s.config)
	if err := errors.Join(dynamicErr, metadataErr, crdErr); err != nil {
		return err
	}

	s.running.Go(func() {
		// Wait for the garbage collector, which sets s.graph and may be started after this controller.
		<-s.started
		if s.graph == nil || !utilfeature.DefaultFeatureGate.Enabled(features.StorageVersionMigrator) {
			return
		}

		// Use a separate informer factory, which the server doesn't wait for at startup. If a flag has
		// disabled the migration API, this informer never syncs, and in the shared factory it would keep
		// the server from starting.
		factory := informers.NewSharedInformerFactory(s.client, 0)
		defer factory.Shutdown()
		migrations := factory.Storagemigration().V1().StorageVersionMigrations()

		migrationController := storageversionmigrator.NewSVMController(
			s.ctx, s.client, dynamicClient, migrations, migratorName, s.mapper, s.graph)
		versionController := storageversionmigrator.NewResourceVersionController(
			s.ctx, s.client, s.client.Discovery(), metadataClient, migrations, s.mapper)
		crdController := storageversionmigrator.NewCustomResourceController(
			s.ctx, s.client, migrations, crdClient.ApiextensionsV1().CustomResourceDefinitions())

		factory.Start(s.ctx.Done())
		s.running.Go(func() { migrationController.Run(s.ctx) })
		s.running.Go(func() { versionController.Run(s.ctx) })
		crdController.Run(s.ctx)
	})
	return nil
}
