// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep

import (
	"context"
	"errors"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client"
)

// For these refusals, the server has no reason of their own. Only the text tells them from failures that pass.
var (
	// With status 403: a webhook, an admission policy, Pod Security, and a claim that cannot grow.
	forbiddenTexts = []string{"denied the request", "denied request", "violates PodSecurity", "can be resized"}
	// With status 500: an unknown field or a repeated key, a malformed value, and an object that etcd does not take.
	internalTexts = []string{
		"failed to create typed patch object", duplicateNodePort, "unable to convert unstructured object",
		"request is too large", "message larger than max",
	}
)

const duplicateNodePort = "duplicate nodePort"

// isRefusal reports whether the server will refuse the same write again.
func isRefusal(err error) bool {
	mentions := func(text string) bool { return strings.Contains(err.Error(), text) }
	switch {
	case err == nil || contradictsRead(err):
		return false
	case apierrors.IsForbidden(err):
		return slices.ContainsFunc(forbiddenTexts, mentions)
	case apierrors.IsInternalError(err):
		return slices.ContainsFunc(internalTexts, mentions)
	}
	return apierrors.IsInvalid(err) || apierrors.IsBadRequest(err) || apierrors.IsRequestEntityTooLargeError(err)
}

func stalledIfRefused(err error) error {
	if isRefusal(err) {
		return Stalled("Refused", "%w", err)
	}
	return err
}

// faultsOf returns the fields that validation has refused. An admission policy answers Invalid too, but names no field.
func faultsOf(err error) (faults []metav1.StatusCause) {
	status, ok := errors.AsType[*apierrors.StatusError](err)
	if !ok || !apierrors.IsInvalid(err) || status.ErrStatus.Details == nil {
		return nil
	}
	for _, cause := range status.ErrStatus.Details.Causes {
		if cause.Field != "" {
			faults = append(faults, cause)
		}
	}
	return faults
}

// overcome repairs or replaces a child whose apply was refused. If neither is possible, it returns the refusal as a Stalled error.
func (s *set) overcome(ctx context.Context, ch *child, current client.Object, refusal error) error {
	live, err := s.readLive(ctx, ch)
	switch {
	case err != nil:
		return Stalled("Refused", "%w", refusal) // the refusal says more, and is retried too
	case live == nil || live.GetUID() != current.GetUID() || !s.mayWrite(ch, live):
		return changedMeanwhile(ch)
	case live.GetDeletionTimestamp() != nil:
		ch.fill(live) // the next child will be a new one
		return nil
	case s.isOwnerDeleted():
		return Stalled("Refused", "%w", refusal)
	}
	err = s.repair(ctx, ch, live, refusal)
	switch {
	case !isRefusal(err):
		return err
	case len(faultsOf(err)) == 0:
		return Stalled("Refused", "%w", err)
	case ch.has(Replace):
		return s.replace(ctx, ch, live, err)
	}
	return Stalled("Refused", "%w (%s)", err, adviceFor(ch))
}

// changedMeanwhile returns the conflict for a child that somebody has changed between two requests.
func changedMeanwhile(ch *child) error {
	return apierrors.NewConflict(schema.GroupResource{Group: ch.Kind.Group, Resource: ch.Kind.Kind}, ch.Key.Name,
		errors.New("the object has been modified"))
}

// disposableKinds are those whose objects hold no data, so that a message may advise to delete one.
var disposableKinds = []string{
	"Deployment.apps", "DaemonSet.apps", "Service", "RoleBinding.rbac.authorization.k8s.io", "ClusterRoleBinding.rbac.authorization.k8s.io",
}

// adviceFor says what to do about an invalid change of a child.
func adviceFor(ch *child) string {
	const undo = "if a field is immutable, undo the change"
	switch {
	case ch.Kind == claimKind:
		return undo + "; a claim cannot shrink, so ask for at least the size that it has"
	case ch.Kind == statefulSetKind:
		return undo + "; claim templates can change only if the operator gives the StatefulSet the rule keep.Replace"
	case ch.Kind == jobKind:
		return undo + ", or give the Job a new name to run it again"
	case slices.Contains(disposableKinds, ch.Kind.String()) && !ch.has(Retain):
		return undo + ", or delete the child to have it created again"
	}
	return undo
}
