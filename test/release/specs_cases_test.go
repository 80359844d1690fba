// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"slices"
	"testing"
)

// These are the cases of TestRestartAndSpecs. To find the code of a mistake, search testdata/checks
// for the text in planted.

const (
	bucketController  = "internal/controller/bucket_controller.go"
	gatewayController = "internal/controller/gateway_controller.go"
	storeController   = "internal/controller/store_controller.go"
)

// allStoreFields lists the top-level fields of a Store, as exceptions for CheckSpecs.
var allStoreFields = []string{
	"spec.annotations", "spec.args", "spec.autoscaled", "spec.certificate", "spec.image", "spec.logLevel", "spec.podTemplate",
	"spec.port", "spec.protected", "spec.pullPolicy", "spec.replicas", "spec.resources", "spec.storage", "spec.tls",
}

// storeFieldsOtherThan returns the exceptions with which CheckSpecs varies only some fields.
func storeFieldsOtherThan(varied ...string) []string {
	return slices.DeleteFunc(slices.Clone(allStoreFields), func(field string) bool { return slices.Contains(varied, field) })
}

func correctOperators() []checkCase {
	hasTried := []string{"CheckSpecs tried "}
	return []checkCase{
		{name: "the example with keep.Initial", test: "TestShopController", want: hasTried},
		{name: "a cluster-scoped kind", test: "TestZoneController", want: hasTried},
		{name: "a reconciler without keep", test: "TestNoteController", want: hasTried},
		{name: "the database example", test: "TestDatabase", want: hasTried},
		{name: "the hosted example", test: "TestHosted", want: hasTried},
		{name: "a default for each optional field", test: "TestGatewayController", want: hasTried},
		{name: "a kind without the condition Ready", test: "TestBrokerSpecs", want: hasTried},
		{
			name: "a kind with 16 fields",
			test: "TestStoreController",
			want: []string{"CheckSpecs tried ", "Beyond the limit of 24: with"},
		},
		{
			name: "the children are a CRD and an object of it",
			test: "TestPluginController",
			want: []string{"CheckSpecs tried 2 of 2 "},
		},
		{
			name:          "the advised exception, and a webhook that denies a deletion",
			test:          "TestStoreWithExceptions",
			planted:       "value of the process",
			restartExcept: []string{"StatefulSet.spec.template.metadata.annotations.started"},
			specsExcept:   storeFieldsOtherThan("spec.protected"),
			want:          hasTried,
		},
		{
			name:          "an exception for a patch of only the metadata",
			test:          "TestStoreWithExceptions",
			planted:       "start time in the Secret's metadata",
			restartExcept: []string{"Secret.metadata.annotations.started"},
			specsExcept:   storeFieldsOtherThan("spec.logLevel"),
			want:          hasTried,
		},
		{
			name: "an excluded switch in a new struct, deletionProtection, and either id or name",
			test: "TestBucketAtProvider",
			want: []string{
				"with spec.deletionProtection=true did not finish, so CheckSpecs gave it its own spec back",
				`Rejected with spec.id="invented.invalid": `,
				"set either id or name",
			},
			wantPrinted: []string{`^CheckSpecs skipped 1 of the variants of Bucket .*: go test -short -v -run '\^TestBucketAtProvider\$'`},
		},
	}
}

func casesWithWarning(t *testing.T) []checkCase {
	const refused = `fails in each reconcile, .*: configure the pod "broker-0": connection refused`
	return []checkCase{
		{
			name:        "the cleanup needs an optional field",
			test:        "TestStoreWithExceptions",
			planted:     "cleanup needs logLevel",
			specsExcept: storeFieldsOtherThan("spec.logLevel"),
			wantPrinted: []string{`without spec.logLevel was ready, .* removed the finalizers \["shop.example.com/store"\]`},
		},
		{
			name:        "each cleanup is stuck",
			test:        "TestStoreWithExceptions",
			planted:     "cleanup never ends",
			specsExcept: storeFieldsOtherThan("spec.port", "spec.resources"),
			wantPrinted: []string{`with its own spec was ready, but its deletion did not finish, .* times in all`},
		},
		{
			// The Store's controller watches all Secrets, so it also runs in the quick test of a
			// Zone.
			name:    "a predicate and a map function panic",
			test:    "TestZoneController",
			planted: "panics in event handlers",
			wantPrinted: []string{
				placeOf(t, storeController, `["absent"][0]`) + ": warning:",
				placeOf(t, storeController, "GetOwnerReferences()[0]") + ": warning:",
			},
		},
		{
			// The warning is that of CheckRestart, which has nothing to compare.
			name:        "a predicate drops finished objects",
			test:        "TestTaskController",
			want:        []string{"CheckSpecs tried 2 of 2 "},
			wantPrinted: []string{"was not reconciled after a restart"},
		},
		{
			name:        "the test sets a child's status by hand",
			test:        "TestSiteWithStatusByHand",
			want:        []string{"CheckSpecs tried 2 of 2 "},
			wantPrinted: []string{"site-sample is not as before CheckSpecs: .* not been issued.* sets a child's status by hand"},
		},
		{
			name:        "each reconcile but the first fails",
			test:        "TestBrokerSpecs",
			planted:     "the pod refuses the connection",
			wantPrinted: []string{refused},
		},
		{
			name:        "each reconcile of a new process fails",
			test:        "TestBrokerAfterRestart",
			planted:     "the pod refuses the connection",
			wantPrinted: []string{refused},
		},
		{
			name:        "the operator is never idle",
			test:        "TestBrokerSpecs",
			planted:     "dial times out and is repeated at once",
			want:        []string{"CheckSpecs tried 1 of 2 "},
			wantPrinted: []string{"stopped CheckSpecs early: the operator is never idle, .* dialing a pod"},
		},
		{
			name:        "two controllers flip a field of the status",
			test:        "TestBrokerSpecs",
			planted:     "a second writer of the status",
			wantPrinted: []string{`has logged a loop for default/broker-sample: .*status\.conditions`},
		},
	}
}

func restartFailures() []checkCase {
	const annotation = "StatefulSet default/main: spec.template.metadata.annotations.started\n"
	return []checkCase{
		{
			name:    "an annotation has the time in seconds",
			test:    "TestStoreController",
			planted: "time in seconds",
			want:    []string{annotation},
		},
		{
			name:    "an annotation changes so fast that the object is never ready",
			test:    "TestStoreController",
			planted: "time in nanoseconds",
			want:    []string{"keeps rewriting", annotation},
		},
		{
			name:    "each reconcile makes a new password",
			test:    "TestStoreController",
			planted: "new password in each reconcile",
			want:    []string{"each restart", "Secret default/main: data.password\n"},
		},
		{
			name:    "each process computes another value",
			test:    "TestStoreController",
			planted: "value of the process",
			want:    []string{annotation, `operator.CheckRestart(t, obj, "StatefulSet.spec.template.metadata.annotations.started")`},
		},
		{
			name:    "each process patches only the metadata of a Secret",
			test:    "TestStoreController",
			planted: "start time in the Secret's metadata",
			want:    []string{"Secret default/main: metadata.annotations.started\n"},
		},
		{
			name:          "an exception has a misspelt kind",
			test:          "TestStoreWithExceptions",
			restartExcept: []string{"Secrets"},
			want:          []string{`"Secrets" names nothing`},
		},
	}
}

func panicFailures(t *testing.T) []checkCase {
	return []checkCase{
		{
			name:    "a nil pointer behind an optional struct",
			test:    "TestStoreController",
			planted: "nil resources",
			want: []string{
				": without spec.resources: " + placeOf(t, storeController, "= *spec.Resources"),
				`operator.CheckSpecs(t, obj, "spec.resources")`,
			},
		},
		{
			name:    "a nil pointer, in a test without FailOnPanic",
			test:    "TestStoreWithExceptions",
			planted: "nil resources",
			want:    []string{": without spec.resources: "},
		},
		{
			name:    "a nil pointer in a webhook",
			test:    "TestStoreController",
			planted: "nil replicas in the webhook",
			want:    []string{": without spec.replicas: internal/webhook/v1alpha1/store_webhook.go:"},
		},
		{
			name:    "a panic for an image without a tag",
			test:    "TestStoreController",
			planted: "image needs a tag",
			want:    []string{`: with spec.image="invented.invalid": ` + placeOf(t, storeController, "strings.Split")},
		},
		{
			name:    "a panic for a switch without its companion field",
			test:    "TestStoreController",
			planted: "tls needs certificate",
			want:    []string{": with spec.tls=true: " + placeOf(t, storeController, "*spec.Certificate")},
		},
		{
			name:    "a nil pointer in a new struct that needs the format uri",
			test:    "TestBucketAtProvider",
			planted: "nil prefix",
			want:    []string{`with spec.mirror.url="https://invented.invalid": ` + placeOf(t, bucketController, "*mirror.Prefix")},
		},
		{
			name:    "a nil pointer in a new struct that has the rule isURL",
			test:    "TestBucketAtProvider",
			planted: "nil topic",
			want:    []string{`with spec.notify.url="https://invented.invalid": ` + placeOf(t, bucketController, "*notify.Topic")},
		},
		{
			name:    "a panic while other objects keep the operator busy",
			test:    "TestGatewayAmongOthers",
			planted: "a slow poll needs cpu",
			want:    []string{": without spec.cpu: " + placeOf(t, gatewayController, "obj.Spec.CPU[0]")},
		},
	}
}

func invalidChildFailures() []checkCase {
	return []checkCase{
		{
			name:    "a StatefulSet is invalid without a size",
			test:    "TestStoreController",
			planted: "no default size",
			want:    []string{": without spec.storage.size: ", "StatefulSet default/main", "Required value"},
		},
		{
			name:    "a Service has a duplicate port",
			test:    "TestGatewayController",
			planted: "default adminPort is the HTTP port",
			want:    []string{": without spec.adminPort: ", "Service default/front", "duplicate entries"},
		},
		{
			name:    "an applied child has an empty quantity",
			test:    "TestGatewayController",
			planted: "no default cpu",
			want:    []string{": without spec.cpu: ", "LimitRange default/front", "quantities must match"},
		},
		{
			name:    "a created child has an empty quantity",
			test:    "TestGatewayController",
			planted: "no default cpu, without keep",
			want:    []string{": without spec.cpu: ", "LimitRange", "quantities must match"},
		},
		{
			name:    "a child for keep has no name",
			test:    "TestGatewayController",
			planted: "no default name",
			want:    []string{": without spec.accountName: ", "ServiceAccount", "has no name"},
		},
		{
			name:    "a child for keep has no name, and no condition says so",
			test:    "TestGatewayController",
			planted: "no default name, without keep.Status",
			want:    []string{": without spec.accountName: ", "ServiceAccount", "has no name"},
		},
		{
			name:    "a patched child has no name",
			test:    "TestGatewayController",
			planted: "no default name, without keep",
			want:    []string{": without spec.accountName: ", "ServiceAccount", "name may not be empty"},
		},
	}
}

func otherFailures() []checkCase {
	return []checkCase{
		{
			name:    "the role lacks a verb that only a change needs",
			test:    "TestNoteController",
			planted: "patch that the role lacks",
			want:    []string{"resources=configmaps,verbs=patch"},
		},
		{
			name:        "the exceptions leave no variant",
			test:        "TestStoreWithExceptions",
			specsExcept: allStoreFields,
			want:        []string{"nothing was checked"},
		},
		{
			name:    "the reconcile of the sample hangs",
			test:    "TestBrokerSpecs",
			planted: "dial never ends",
			want:    []string{"the operator is never idle", "dialing a pod"},
		},
		{
			// This is found by a step of the generated test, and not by one of the checks.
			name:    "the Service has no targetPort",
			test:    "TestShopController",
			planted: "no targetPort",
			want:    []string{"no ready endpoint on port 8080"},
		},
	}
}
