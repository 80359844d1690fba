// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package testcontract

// Messages in the operator's log.
const (
	ReconcilerError   = "Reconciler error"
	ReconcilerPanic   = "Observed a panic in reconciler"
	ReconcileLoop     = "An object is reconciled in a loop"
	WebhookPanic      = "Observed a panic in an admission webhook"
	TypeNotInScheme   = "A type is not in the scheme"
	HealthCheckFailed = "healthz check failed"
)

// RecoveredSuffix is appended to the error of a [ReconcilerPanic] if the operator keeps running.
const RecoveredSuffix = " [recovered]"

// Keys in the operator's log.
const (
	StackKey   = "stack"          // the stack trace of a panic
	KindKey    = "controllerKind" // the kind of the reconciled object
	TypeKey    = "type"           // the name of the type in TypeNotInScheme
	PackageKey = "package"        // the import path of that type
	ObjectKey  = "object"         // the object in ReconcileLoop
	ReasonKey  = "reason"         // why that loop goes on
	RemedyKey  = "remedy"         // how to end it
)

// TerminalVariable is set in the operator's environment if a project's make run shows the operator's
// output in a terminal. The operator cannot tell that by itself, because make run reads the output
// through a pipe.
const TerminalVariable = "WHERRY_OUTPUT_IS_TERMINAL"
