// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package subject

import (
	"context"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/test/operatortest/internal/metrics"
	"github.com/wherry-dev/wherry/test/operatortest/internal/operatorlog"
	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
	"github.com/wherry-dev/wherry/test/operatortest/internal/written"
)

// Operator is the checks' view of a running operator. *rehearsal.Rehearsal implements it and
// documents the methods in detail. The tests of package checks use a scripted one instead.
type Operator interface {
	Process
	Monitor
	Manifests
}

// Process controls the operator's process.
type Process interface {
	// StopOperator returns when the process has exited.
	StopOperator() error
	// RestartOperator returns when a new process is ready.
	RestartOperator(ctx context.Context) error
	// WithOperator calls request at a time when the operator's webhooks are available.
	WithOperator(request func() error) error
	// WaitInTest polls until check returns nil or the operator fails. After limit, it returns a
	// *rehearsal.TimeoutError.
	WaitInTest(ctx context.Context, limit time.Duration, check func() error) error
}

// Monitor reports what the operator has done.
type Monitor interface {
	// Activity reads the metrics of the current process.
	Activity(ctx context.Context) (metrics.Activity, error)
	// LatestPanic returns the latest panic, or nil. Each panic is a distinct pointer. An unlogged
	// panic shows up only after Activity has read the counters.
	LatestPanic() *operatorlog.Panic
	// FailuresOf returns the errors that the current process has logged for an object.
	FailuresOf(kind string, name types.NamespacedName) operatorlog.Failures
	// Loops returns the reconcile loops that the current process has logged, oldest first.
	Loops() []operatorlog.Loop
	// MalformedWrites returns the writes that the API server rejected as malformed, each with the time
	// of its last attempt.
	MalformedWrites() map[written.Rejection]time.Time
}

// Manifests gives access to the operator's CRDs and roles.
type Manifests interface {
	// Versions returns the versions in the CRD of kind, or nil if there is no such CRD.
	Versions(kind schema.GroupKind) []apiextensionsv1.CustomResourceDefinitionVersion
	// Installed returns the objects in the installed release's manifests, and the prerequisites.
	Installed() []*unstructured.Unstructured
	// OperatorRules returns what the installed release's roles allow its operator to do.
	OperatorRules() project.Rules
	// ExcuseNames keeps the test from failing when a role's resourceNames lack a name that contains
	// marker. CheckSpecs uses it for the names that it makes up.
	ExcuseNames(marker string)
}
