// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package harm

// An Effect is one thing that an upgrade does to an object. Users' tests pass these texts to
// CheckUpgrade, so changing one breaks them.
type Effect string

// These are the effects on the test's own objects.
const (
	NoCRD            Effect = "no CRD"
	Unreadable       Effect = "unreadable"
	Ignored          Effect = "ignored"
	NotReady         Effect = "not ready"
	NotReadyIfNew    Effect = "not ready if new"
	UpdateRejected   Effect = "update rejected"
	CreationRejected Effect = "creation rejected"
	DeletionRejected Effect = "deletion rejected"
	DeletionStuck    Effect = "deletion stuck"
)

// These are the effects on children.
const (
	deleted     Effect = "deleted"
	replaced    Effect = "replaced"
	abandoned   Effect = "abandoned"
	notRetained Effect = "not retained"
	fieldOwner  Effect = "FieldOwner"
	newImage    Effect = "new image"
	restarted   Effect = "restarted"
	stopped     Effect = "scaled to zero"
)

// notPrunable is the effect on a resource as a whole.
const notPrunable Effect = "not prunable"

// These effects are followed by the path of a field, as in "changed spec.replicas".
const (
	changed Effect = "changed" // outside the metadata and status
	lost    Effect = "lost"    // the new CRD drops this part of the status
	invalid Effect = "invalid" // the new CRD rejects this part of the status

	unlikeNew Effect = "unlike new" // an upgraded child differs here from that of a new object
)

func (e Effect) at(path string) Effect { return e + " " + Effect(path) }
