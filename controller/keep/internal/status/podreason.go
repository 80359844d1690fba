// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"context"
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/controller/internal/unfinished"
	"github.com/wherry-dev/wherry/controller/keep/internal/jsontree"
	"github.com/wherry-dev/wherry/controller/keep/internal/names"
	"github.com/wherry-dev/wherry/controller/keep/internal/outcome"
	"github.com/wherry-dev/wherry/controller/keep/internal/readiness"
	"github.com/wherry-dev/wherry/internal/reads"
)

// WithPodReason implements keep.WithPodReason.
func WithPodReason(ctx context.Context, c client.Reader, workload client.Object, err error) error {
	state, _ := outcome.Of(err, false)
	isConflict := state.Condition == ""
	isApplied := !apiutil.IsNil(workload) && workload.GetResourceVersion() != ""
	if err == nil || isConflict || !isApplied || readiness.Check(workload) == nil {
		return err
	}

	problem := podProblem(ctx, c, workload)
	if problem == nil {
		return err
	}

	// Keep only the problem's text, so that it cannot change the condition or the retry policy.
	unfinished.RetryWithin(ctx, outcome.DefaultPoll)
	return fmt.Errorf("%w; %w", err, outcome.Polling(outcome.DefaultPoll, names.ReasonChildNotReady, "%s", problem.Error()))
}

// podProblem returns why a pod of workload is not ready, or why its pods cannot be listed. It returns
// nil if no pod explains what the workload is waiting for.
func podProblem(ctx context.Context, c client.Reader, workload client.Object) error {
	pods, err := listPods(ctx, c, workload)
	if err != nil {
		return fmt.Errorf("cannot list the pods of %s: %w", workload.GetName(), err)
	}

	// A pod that has ended is simply replaced. One that is being deleted is rarely the cause, but it
	// blocks a StatefulSet for as long as its node is unreachable.
	var terminating error
	for i := range pods {
		pod := &pods[i]
		problem := readiness.Check(pod)
		switch state, _ := outcome.Of(problem, false); state.Reason {
		case names.ReasonChildNotReady:
			return problem
		case names.ReasonChildDeleting:
			terminating = fmt.Errorf("the pod %s is stopping; if that lasts, look at its node and its finalizers", pod.GetName())
		}
	}
	return terminating
}

// listPods returns the pods that workload selects. The list is live and unstructured, so that the
// program neither caches pods nor needs them in its scheme.
func listPods(ctx context.Context, c client.Reader, workload client.Object) ([]unstructured.Unstructured, error) {
	var fields struct {
		Spec struct {
			Selector *metav1.LabelSelector `json:"selector"`
		} `json:"spec"`
	}
	if jsontree.Decode(workload, &fields) != nil || fields.Spec.Selector == nil {
		return nil, errors.New("keep.WithPodReason needs a workload with spec.selector")
	}
	selector, err := metav1.LabelSelectorAsSelector(fields.Spec.Selector)
	if err != nil {
		return nil, err
	}

	pods := &unstructured.UnstructuredList{Object: jsontree.Object{"apiVersion": "v1", "kind": "PodList"}}
	err = c.List(new(reads.Live).Into(ctx), pods,
		client.InNamespace(workload.GetNamespace()), client.MatchingLabelsSelector{Selector: selector})
	return pods.Items, err
}
