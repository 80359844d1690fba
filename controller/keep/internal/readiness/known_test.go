// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package readiness

import (
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/internal/expect"
)

// A typed object has no group, so its Go package must tell a known kind from another of that name.
func TestKnownKindsAreFoundByTheirGoPackage(t *testing.T) {
	for _, test := range []struct{ pkg, typeName, wantGroup string }{
		{"github.com/zalando/postgres-operator/pkg/apis/acid.zalan.do/v1", "Postgresql", "acid.zalan.do"},
		{"github.com/argoproj/argo-rollouts/pkg/apis/rollouts/v1alpha1", "Rollout", "argoproj.io"},
		{"github.com/elastic/cloud-on-k8s/v3/pkg/apis/elasticsearch/v1", "Elasticsearch", "elasticsearch.k8s.elastic.co"},
		{"github.com/minio/operator/pkg/apis/minio.min.io/v2", "Tenant", "minio.min.io"},
		{"github.com/cloudnative-pg/cloudnative-pg/api/v1", "Database", "postgresql.cnpg.io"},
		{"github.com/cloudnative-pg/api/pkg/api/v1", "Database", "postgresql.cnpg.io"},
		{
			"github.com/crunchydata/postgres-operator/pkg/apis/postgres-operator.crunchydata.com/v1beta1",
			"PostgresCluster", "postgres-operator.crunchydata.com",
		},

		{"github.com/cloudnative-pg/cloudnative-pg/api/v1", "Cluster", ""},
		{"github.com/minio/operator-of-others/api/v1", "Tenant", ""},
		{"example.com/shop/api/v1", "PostgresCluster", ""},
		{"example.com/shop/api/v1", "InnoDBCluster", ""},
	} {
		known, _ := findKnownKind(schema.GroupKind{Group: test.pkg, Kind: test.typeName})
		expect.Equal(t, "the group of "+test.pkg+"."+test.typeName, known.group, test.wantGroup)
	}
}
