// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package kinds

import (
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/internal/expect"
)

// The kinds whose deletion destroys data are listed, but not the configuration in the same groups,
// nor another project's kind of the same name.
func TestDataStores(t *testing.T) {
	for kind, want := range map[string]bool{
		"VolumeSnapshot.snapshot.storage.k8s.io":                  true,
		"DataVolume.cdi.kubevirt.io":                              true,
		"VirtualMachine.kubevirt.io":                              true,
		"CephBlockPool.ceph.rook.io":                              true,
		"CephFilesystem.ceph.rook.io":                             true,
		"ReplicationGroup.elasticache.services.k8s.aws":           true,
		"SpannerDatabase.spanner.cnrm.cloud.google.com":           true,
		"BigQueryDataset.bigquery.cnrm.cloud.google.com":          true,
		"ServersDatabase.sql.azure.com":                           true,
		"DatabaseAccount.documentdb.azure.com":                    true,
		"StorageAccountsBlobServicesContainer.storage.azure.com":  true,
		"AtlasDeployment.atlas.mongodb.com":                       true,
		"Key.kms.services.k8s.aws":                                true,
		"DatabaseInstance.sql.gcp.upbound.io":                     true,
		"Bucket.storage.gcp.m.upbound.io":                         true,
		"CryptoKey.kms.gcp.upbound.io":                            true,
		"VolumeGroupSnapshotContent.groupsnapshot.storage.k8s.io": true,
		"KMSCryptoKey.kms.cnrm.cloud.google.com":                  true,

		"VolumeSnapshotClass.snapshot.storage.k8s.io": false,
		"VirtualMachineInstance.kubevirt.io":          false,
		"User.sql.gcp.upbound.io":                     false,
		"Alias.kms.services.k8s.aws":                  false,
		"ServersFirewallRule.sql.azure.com":           false,
		"Server.policy.linkerd.io":                    false,
	} {
		expect.Equal(t, kind+" is a data store", IsDataStore(schema.ParseGroupKind(kind)), want)
	}
}
