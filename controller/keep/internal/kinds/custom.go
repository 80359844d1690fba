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

// IsDataStore reports whether kind is another project's database, queue, bucket, disk or
// encryption key, whose deletion can destroy data.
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

	// Disks, their snapshots, and the storage behind them. A VirtualMachine owns the disks that it
	// creates from its dataVolumeTemplates.
	"cdi.kubevirt.io":              {"DataVolume"},
	"ceph.rook.io":                 {"CephCluster", "CephBlockPool", "CephFilesystem", "CephObjectStore"},
	"groupsnapshot.storage.k8s.io": {"VolumeGroupSnapshot", "VolumeGroupSnapshotContent"},
	"kubevirt.io":                  {"VirtualMachine"},
	"snapshot.storage.k8s.io":      {"VolumeSnapshot", "VolumeSnapshotContent"},

	// Encryption keys, without which the data that they protect cannot be read.
	"kms.aws.m.upbound.io":      {"Key"},
	"kms.aws.upbound.io":        {"Key"},
	"kms.cnrm.cloud.google.com": {"KMSCryptoKey", "KMSCryptoKeyVersion"},
	"kms.gcp.m.upbound.io":      {"CryptoKey", "CryptoKeyVersion"},
	"kms.gcp.upbound.io":        {"CryptoKey", "CryptoKeyVersion"},
	"kms.services.k8s.aws":      {"Key"},

	// The services of cloud providers.
	"atlas.generated.mongodb.com":    {"Cluster", "FlexCluster"},
	"atlas.mongodb.com":              {"AtlasDeployment"},
	"bigquery.cnrm.cloud.google.com": {"BigQueryDataset", "BigQueryTable"},
	"bigquery.gcp.m.upbound.io":      {"Dataset", "Table"},
	"bigquery.gcp.upbound.io":        {"Dataset", "Table"},
	"dbformysql.azure.com":           {"FlexibleServer", "FlexibleServersDatabase"},
	"dbforpostgresql.azure.com":      {"FlexibleServer", "FlexibleServersDatabase"},
	"dynamodb.aws.m.upbound.io":      {"Table"},
	"dynamodb.aws.upbound.io":        {"Table"},
	"dynamodb.services.k8s.aws":      {"Table"},
	"elasticache.aws.m.upbound.io":   {"Cluster", "ReplicationGroup", "ServerlessCache"},
	"elasticache.aws.upbound.io":     {"Cluster", "ReplicationGroup", "ServerlessCache"},
	"elasticache.services.k8s.aws":   {"CacheCluster", "ReplicationGroup", "ServerlessCache"},
	"rds.aws.m.upbound.io":           {"Instance", "Cluster"},
	"rds.aws.upbound.io":             {"Instance", "Cluster"},
	"rds.services.k8s.aws":           {"DBInstance", "DBCluster"},
	"s3.aws.m.upbound.io":            {"Bucket"},
	"s3.aws.upbound.io":              {"Bucket"},
	"s3.services.k8s.aws":            {"Bucket"},
	"spanner.cnrm.cloud.google.com":  {"SpannerInstance", "SpannerDatabase"},
	"spanner.gcp.m.upbound.io":       {"Instance", "Database"},
	"spanner.gcp.upbound.io":         {"Instance", "Database"},
	"sql.azure.com":                  {"Server", "ServersDatabase", "ManagedInstance", "ManagedInstancesDatabase"},
	"sql.cnrm.cloud.google.com":      {"SQLInstance", "SQLDatabase"},
	"sql.gcp.m.upbound.io":           {"DatabaseInstance", "Database"},
	"sql.gcp.upbound.io":             {"DatabaseInstance", "Database"},
	"sqs.aws.m.upbound.io":           {"Queue"},
	"sqs.aws.upbound.io":             {"Queue"},
	"sqs.services.k8s.aws":           {"Queue"},
	"storage.azure.com":              {"StorageAccount", "StorageAccountsBlobServicesContainer", "StorageAccountsFileServicesShare"},
	"storage.cnrm.cloud.google.com":  {"StorageBucket"},
	"storage.gcp.m.upbound.io":       {"Bucket"},
	"storage.gcp.upbound.io":         {"Bucket"},

	// Azure's Cosmos DB.
	"documentdb.azure.com": {
		"DatabaseAccount", "SqlDatabase", "SqlDatabaseContainer", "MongodbDatabase", "MongodbDatabaseCollection", "MongoCluster",
	},
}
