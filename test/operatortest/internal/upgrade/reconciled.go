// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package upgrade

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/operatortest/internal/harm"
	"github.com/wherry-dev/wherry/test/operatortest/internal/subject"
)

// keepReconciled returns the objects that the new release has provably reconciled, and adds a harm
// for each one that it ignores.
//
// The proof is that the operator updates a status whose observed generation has been lowered. For a
// status without one, the metrics can only show that the whole kind is ignored.
func (c *check) keepReconciled(ctx context.Context, objects []oldObject) (reconciled []oldObject, err error) {
	var outdated []oldObject
	for _, o := range objects {
		now, err := o.Observe(ctx)
		if err != nil {
			return nil, err
		}

		// By default, a controller is named after its kind.
		successes, hasController := now.Activity.SuccessesOf[strings.ToLower(o.Object.Kind)]
		lacksExpectedSuccess := hasController && successes == 0 && o.Sample.LastingError == ""
		isKindIgnored := now.Activity.Reconciles == 0 || lacksExpectedSuccess
		switch {
		case now.Status().IsCurrent():
			outdated = append(outdated, o)
			if err := o.outdateStatus(ctx, now.Obj); err != nil {
				return nil, fmt.Errorf("the status of %s cannot be updated: %w", o.Object, err)
			}
		case isKindIgnored && (o == c.main || o.Sample.ShowsEarlierReconcile()):
			c.addIgnored(o)
		}
	}
	if len(outdated) == 0 {
		return nil, nil
	}

	// Restart the operator, because a predicate may drop the events for a status.
	if err := c.main.Running.RestartOperator(ctx); err != nil {
		return nil, err
	}
	if _, err := c.main.SettleOnSample(ctx, subject.Snapshot{}, subject.AfterRestart, c.main.Sample.Status()); err != nil {
		return nil, err
	}

	isCurrent := func(now subject.Snapshot) bool { return now.Status().IsCurrent() }
	for _, o := range outdated {
		now, err := o.WaitAtMost(ctx, subject.LongWait, "the status is outdated", isCurrent)
		switch {
		case subject.IgnoreTolerable(err) != nil:
			return nil, err
		case isCurrent(now):
			reconciled = append(reconciled, o)
		default:
			c.addIgnored(o)
		}
	}
	return reconciled, nil
}

func (c *check) addIgnored(o oldObject) {
	c.harms.Add(o.Sample.Obj, harm.Ignored, "is not reconciled by the new release, so its status is stale, and its children "+
		"are neither maintained nor checked. Look at the controller's predicates and the cache's selectors. "+
		"Accept this for an object that is meant to be left alone, because it is finished or has no controller. "+
		"Keep paused objects out of the test, because the check needs their children to be created again")
}

// outdateStatus makes the status of stored look as if it described the previous generation.
func (o oldObject) outdateStatus(ctx context.Context, stored *unstructured.Unstructured) error {
	outdated := stored.DeepCopy()
	status, _ := outdated.Object["status"].(map[string]any)
	conditions, _ := status["conditions"].([]any)
	for _, item := range append(slices.Clone(conditions), status) {
		if fields, _ := item.(map[string]any); fields["observedGeneration"] != nil {
			fields["observedGeneration"] = stored.GetGeneration() - 1
		}
	}
	return o.Write(ctx, func() error { return o.Client.Status().Patch(ctx, outdated, client.MergeFrom(stored)) })
}
