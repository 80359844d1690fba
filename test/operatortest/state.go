// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
)

// checkConditions reads obj, and returns nil if it has a wanted condition that is not of an older generation.
func checkConditions(ctx context.Context, c client.Reader, obj client.Object, complaint string, wanted func(metav1.Condition) bool) error {
	if err := c.Get(ctx, client.ObjectKeyFromObject(obj), obj); err != nil {
		return err
	}
	conditions, err := conditionsOf(obj)
	if err != nil {
		return err
	}
	isCurrent := func(c metav1.Condition) bool {
		return c.ObservedGeneration == 0 || c.ObservedGeneration >= obj.GetGeneration()
	}
	if !slices.ContainsFunc(conditions, func(c metav1.Condition) bool { return wanted(c) && isCurrent(c) }) {
		return fmt.Errorf("%s %s in generation %d: %+v", obj.GetName(), complaint, obj.GetGeneration(), conditions)
	}
	return nil
}

// checkGone returns nil if obj does not exist. An object of its name with another UID does not count.
func checkGone(ctx context.Context, c client.Reader, obj client.Object) error {
	now := obj.DeepCopyObject().(client.Object)
	if err := c.Get(ctx, client.ObjectKeyFromObject(obj), now); err != nil {
		return client.IgnoreNotFound(err)
	}
	if obj.GetUID() != "" && now.GetUID() != obj.GetUID() {
		return nil
	}
	if now.GetDeletionTimestamp() == nil {
		return fmt.Errorf("%s is not being deleted", obj.GetName())
	}
	conditions, _ := conditionsOf(now) // they only explain
	return fmt.Errorf("%s is being deleted, but has the finalizers %q: %+v", obj.GetName(), now.GetFinalizers(), conditions)
}

func conditionsOf(obj client.Object) ([]metav1.Condition, error) {
	text, err := json.Marshal(obj)
	if err != nil {
		return nil, err
	}
	var fields struct {
		Status struct{ Conditions []metav1.Condition }
	}
	err = json.Unmarshal(text, &fields)
	return fields.Status.Conditions, err
}
