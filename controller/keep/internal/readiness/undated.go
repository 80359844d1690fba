// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package readiness

import (
	"bytes"
	"encoding/json"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep/internal/kinds"
	"github.com/wherry-dev/wherry/controller/keep/internal/names"
)

// A status without an observedGeneration does not say which spec it describes. However, the server
// records in managedFields when an apply has last changed the object, and when the status has last
// changed. A status that is older than the apply is therefore not trusted at first.

// reactionTime is how long a controller gets to contradict such a status. The wait needs a limit,
// because a status that is still true is never written again.
const reactionTime = 10 * time.Second

// judgeAgeOfStatus returns the verdict for an object whose status says that it is ready.
func judgeAgeOfStatus(kind schema.GroupKind, obj client.Object) verdict {
	if obj.GetGeneration() < 2 || !kinds.IsCustom(kind) {
		return ready
	}

	applied := lastChange(obj, isRecentApply)
	if applied.IsZero() || needsNoStatus(kind, obj) {
		return ready
	}

	reported := lastChange(obj, ownsStatus)
	if reported.IsZero() || !reported.Before(applied) || saysGeneration(obj) {
		return ready
	}
	return verdict{cause: notSeen.cause, expiresIn: max(time.Until(applied.Add(reactionTime)), time.Millisecond)}
}

// lastChange returns the latest time among the matching entries of obj's managedFields, or zero.
func lastChange(obj client.Object, matches func(metav1.ManagedFieldsEntry) bool) (last time.Time) {
	for _, entry := range obj.GetManagedFields() {
		if entry.Time != nil && entry.FieldsV1 != nil && entry.Time.After(last) && matches(entry) {
			last = entry.Time.Time
		}
	}
	return last
}

// isRecentApply reports whether entry shows a change by keep's Apply within reactionTime. The applies of
// others don't count, or a tool that relabels an object would make everything that reads it unready.
func isRecentApply(entry metav1.ManagedFieldsEntry) bool {
	// The time is the server's. If its clock is far ahead of ours, don't wait until ours has caught up.
	isRecent := time.Since(entry.Time.Time).Abs() < reactionTime
	isApply := entry.Operation == metav1.ManagedFieldsOperationApply
	return isRecent && isApply && bytes.Contains(entry.FieldsV1.GetRawBytes(), []byte(`"f:`+names.SetLabel+`"`))
}

// ownsStatus reports whether entry has fields of the status, which need not be a subresource.
func ownsStatus(entry metav1.ManagedFieldsEntry) bool {
	var fields map[string]json.RawMessage
	err := json.Unmarshal(entry.FieldsV1.GetRawBytes(), &fields)
	return err == nil && fields["f:status"] != nil
}

// saysGeneration reports whether any part of obj's status names the generation that it describes.
func saysGeneration(obj client.Object) bool {
	var p progress
	if decode(obj, &p) != nil {
		return false
	}
	isDated := func(c condition) bool { return c.ObservedGeneration != nil }
	return p.Status.ObservedGeneration != nil || len(p.Status.Parents) > 0 || slices.ContainsFunc(p.Status.Conditions, isDated)
}
