// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package kinds

import (
	"slices"

	"k8s.io/apimachinery/pkg/runtime/schema"
)

// otherKubernetesGroups lists the groups that Kubernetes serves itself, besides builtInGroups.
var otherKubernetesGroups = []string{
	"apiextensions.k8s.io", "apiregistration.k8s.io", "certificates.k8s.io", "coordination.k8s.io", "events.k8s.io",
	"internal.apiserver.k8s.io", "resource.k8s.io", "storagemigration.k8s.io",
}

// IsCustom reports whether kind belongs to a project other than Kubernetes.
func IsCustom(kind schema.GroupKind) bool {
	return !IsBuiltIn(kind) && !slices.Contains(otherKubernetesGroups, kind.Group)
}

// IsDataStore reports whether kind is another project's database, queue or bucket, whose deletion
// can destroy the data in it.
func IsDataStore(kind schema.GroupKind) bool {
	return slices.Contains(dataStores[kind.Group], kind.Kind)
}

// dataStores lists the well-known kinds by group. A list has holes, but unlike a guess from an
// object's fields, it asks for a rule in the author's first test and never at a single customer.
var dataStores = map[string][]string{
	// Databases that run in the cluster.
	"acid.zalan.do":                     {"postgresql"},
	"clickhouse.altinity.com":           {"ClickHouseInstallation"},
	"databases.spotahome.com":           {"RedisFailover"},
	"elasticsearch.k8s.elastic.co":      {"Elasticsearch"},
	"k8s.mariadb.com":                   {"MariaDB", "Database"},
	"mongodbcommunity.mongodb.com":      {"MongoDBCommunity"},
	"mysql.oracle.com":                  {"InnoDBCluster"},
	"pgv2.percona.com":                  {"PerconaPGCluster"},
	"pingcap.com":                       {"TidbCluster"},
	"postgres-operator.crunchydata.com": {"PostgresCluster"},
	"postgresql.cnpg.io":                {"Cluster", "Database"},
	"ps.percona.com":                    {"PerconaServerMySQL"},
	"psmdb.percona.com":                 {"PerconaServerMongoDB"},
	"pxc.percona.com":                   {"PerconaXtraDBCluster"},
	"redis.redis.opstreelabs.in":        {"Redis", "RedisCluster", "RedisReplication"},
	"scylla.scylladb.com":               {"ScyllaCluster"},

	// Brokers and object stores that run in the cluster.
	"cluster.redpanda.com": {"Redpanda", "Topic"},
	"jetstream.nats.io":    {"Stream", "KeyValue", "ObjectStore"},
	"kafka.strimzi.io":     {"Kafka", "KafkaNodePool", "KafkaTopic"},
	"minio.min.io":         {"Tenant"},
	"objectbucket.io":      {"ObjectBucketClaim"},
	"rabbitmq.com":         {"RabbitmqCluster", "Queue", "SuperStream", "Vhost"},

	// The services of cloud providers.
	"dbformysql.azure.com":          {"FlexibleServer", "FlexibleServersDatabase"},
	"dbforpostgresql.azure.com":     {"FlexibleServer", "FlexibleServersDatabase"},
	"dynamodb.aws.m.upbound.io":     {"Table"},
	"dynamodb.aws.upbound.io":       {"Table"},
	"dynamodb.services.k8s.aws":     {"Table"},
	"rds.aws.m.upbound.io":          {"Instance", "Cluster"},
	"rds.aws.upbound.io":            {"Instance", "Cluster"},
	"rds.services.k8s.aws":          {"DBInstance", "DBCluster"},
	"s3.aws.m.upbound.io":           {"Bucket"},
	"s3.aws.upbound.io":             {"Bucket"},
	"s3.services.k8s.aws":           {"Bucket"},
	"sql.cnrm.cloud.google.com":     {"SQLInstance", "SQLDatabase"},
	"sqs.aws.m.upbound.io":          {"Queue"},
	"sqs.aws.upbound.io":            {"Queue"},
	"sqs.services.k8s.aws":          {"Queue"},
	"storage.azure.com":             {"StorageAccount"},
	"storage.cnrm.cloud.google.com": {"StorageBucket"},
}
