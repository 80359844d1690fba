// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"context"
	"fmt"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/runtime"

	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/test/internal/events"
	"github.com/wherry-dev/wherry/test/operatortest/internal/missing"
	"github.com/wherry-dev/wherry/test/operatortest/internal/operatorlog"
	"github.com/wherry-dev/wherry/test/operatortest/internal/written"
)

// Missing returns the permissions and scheme registrations that the operator has lacked so far.
func (r *Rehearsal) Missing() missing.List {
	groups := missing.Groups(r.builder.MissingGroups())
	return groups.With(r.adviceFor(r.permissions.Missing())).For(r.Layout())
}

// ExcuseNames stops Missing from reporting permissions that the operator lacks only for made-up
// names, which contain marker. See [permissions.Checker.ExcuseNames].
func (r *Rehearsal) ExcuseNames(marker string) { r.permissions.ExcuseNames(marker) }

// CheckOwners checks whether the operator may update the finalizers of the objects that it names in
// owner references. OwnerWarning returns the result. Stop also calls CheckOwners.
func (r *Rehearsal) CheckOwners(ctx context.Context) { r.permissions.CheckOwners(ctx, r.admin) }

// OwnerHeading is the line to print above the list from OwnerWarning.
const OwnerHeading = `Warning: on OpenShift, the operator could not create its children ("cannot set blockOwnerDeletion").`

// OwnerWarning returns the missing permissions that CheckOwners has found so far. The operator
// needs them only on clusters such as OpenShift.
func (r *Rehearsal) OwnerWarning() missing.List { return r.adviceFor(r.permissions.MissingForOwners()) }

func (r *Rehearsal) adviceFor(lacked []missing.Permission) missing.List {
	if len(lacked) == 0 {
		return missing.List{} // without reading the project's source
	}
	return missing.Read(r.project.Dir).Permissions(lacked, r.project.Summary())
}

// PathWarnings returns warnings about printer columns and scale paths that refer to no field. See
// [project.Project.PathWarnings].
func (r *Rehearsal) PathWarnings() string { return r.project.PathWarnings() }

// PrunedFields returns the fields of scheme's types whose content the API server would drop. See
// [project.Project.PrunedFields].
func (r *Rehearsal) PrunedFields(scheme *runtime.Scheme) []string {
	return r.project.PrunedFields(scheme)
}

// MalformedWrites returns the operator's writes that the API server rejected as malformed. See
// [audit.Recorder.MalformedWrites].
func (r *Rehearsal) MalformedWrites() map[written.Rejection]time.Time {
	return r.recorder.MalformedWrites()
}

// LatestPanic returns the latest panic in a reconciler or an admission webhook, or nil.
func (r *Rehearsal) LatestPanic() *operatorlog.Panic { return r.log.LatestPanic() }

// PanicWarnings returns a line for each place outside a reconciler where the operator panicked.
func (r *Rehearsal) PanicWarnings() string { return r.log.PanicWarnings() }

// FailuresOf returns the reconcile errors that the current process has logged for an object.
func (r *Rehearsal) FailuresOf(kind string, name types.NamespacedName) operatorlog.Failures {
	return r.output.Load().FailuresOf(kind, name)
}

// LikelyCauses describes what may have made a test fail: the latest reconciler error and the
// cluster's latest Warning events. It returns "" if there are none. Call it before Stop.
func (r *Rehearsal) LikelyCauses() string {
	text := events.Warnings(r.Config, time.Time{}, r.project.IsOperatorPod)
	if last := r.log.LatestError(); last != nil {
		// The age helps distinguish a persistent error from one that a retry has fixed.
		text = fmt.Sprintf("The latest reconcile error, %v ago: %s\n%s", time.Since(last.At).Round(time.Second), last.Text, text)
	}
	return strings.TrimSpace(text)
}

// Loops returns the reconcile loops that the current process has logged, oldest first.
func (r *Rehearsal) Loops() []operatorlog.Loop {
	return r.output.Load().Loops()
}
