// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"maps"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

// change makes one change to App i or its objects, to simulate the churn of a live cluster. Out of
// every five Apps, one gets a new image, one a new Deployment status, and three a new pod status.
func (c *cluster) change(ctx context.Context, i int) error {
	switch i % 5 {
	case 0:
		return c.changeImage(ctx, i)
	case 1:
		return c.reportRollout(ctx, i)
	}
	return c.flipReadiness(ctx, i)
}

// changeImage changes the image tag of App i, as a user would.
func (c *cluster) changeImage(ctx context.Context, i int) error {
	app := &workload.App{}
	if err := c.Get(ctx, client.ObjectKeyFromObject(workload.NewApp(i)), app); err != nil {
		return err
	}
	app.Spec.Pod.Containers[0].Image += "1"
	return c.Update(ctx, app, user)
}

// reportRollouts writes a new status to the Deployments of all Apps.
func (c *cluster) reportRollouts() error { return c.forEach(c.apps, c.reportRollout) }

// reportRollout writes a new status to the Deployment of App i.
func (c *cluster) reportRollout(ctx context.Context, i int) error {
	deployment := &appsv1.Deployment{}
	if err := c.Get(ctx, client.ObjectKeyFromObject(workload.NewApp(i)), deployment); err != nil {
		return err
	}

	replicas, now := *deployment.Spec.Replicas, metav1.Now()
	deployment.Status = appsv1.DeploymentStatus{
		ObservedGeneration: deployment.Generation,
		Replicas:           replicas,
		UpdatedReplicas:    replicas,
		ReadyReplicas:      replicas,
		AvailableReplicas:  replicas,
	}
	conditionTypes := []appsv1.DeploymentConditionType{appsv1.DeploymentAvailable, appsv1.DeploymentProgressing}
	for _, conditionType := range conditionTypes {
		deployment.Status.Conditions = append(deployment.Status.Conditions, appsv1.DeploymentCondition{
			Type:               conditionType,
			Status:             corev1.ConditionTrue,
			LastUpdateTime:     now,
			LastTransitionTime: now,
			Reason:             "RolledOut",
			Message:            "Version " + deployment.ResourceVersion + " is available.", // differs in each write
		})
	}
	return c.Status().Update(ctx, deployment, controllers)
}

// flipReadiness inverts the Ready condition of the first pod of App i, as a kubelet would.
func (c *cluster) flipReadiness(ctx context.Context, i int) error {
	pod := &corev1.Pod{}
	if err := c.Get(ctx, client.ObjectKeyFromObject(workload.NewPods(i)[0]), pod); err != nil {
		return err
	}

	status := corev1.ConditionTrue
	if workload.Ready(pod) {
		status = corev1.ConditionFalse
	}
	for n, condition := range pod.Status.Conditions {
		if condition.Type == corev1.PodReady {
			pod.Status.Conditions[n].Status = status
		}
	}
	return c.Status().Update(ctx, pod, kubelet)
}

// verify checks that all children and statuses are up to date, so that an operator can't look cheap
// by leaving work undone.
func (c *cluster) verify() error {
	ctx, cancel := c.stepContext()
	defer cancel()
	var s state
	labelled := client.HasLabels{workload.Instance}
	for _, list := range []client.ObjectList{&s.apps, &s.deployments, &s.services, &s.configs, &s.pods} {
		if err := c.List(ctx, list, labelled); err != nil {
			return err
		}
	}
	return s.check()
}

// state holds the objects of all Apps. The server sorts lists by namespace and name, so an App
// and its children have the same index.
type state struct {
	apps        workload.AppList
	deployments appsv1.DeploymentList
	services    corev1.ServiceList
	configs     corev1.ConfigMapList
	pods        corev1.PodList
}

// check returns an error if a child or a status does not match its App.
func (s *state) check() error {
	n := len(s.apps.Items)
	if len(s.deployments.Items) != n || len(s.services.Items) != n || len(s.configs.Items) != n {
		return errors.New("not every App has a Deployment, a Service and a ConfigMap")
	}

	readyPodsByApp := map[string]int32{}
	for _, pod := range s.pods.Items {
		if workload.Ready(&pod) {
			readyPodsByApp[pod.Labels[workload.Instance]]++
		}
	}

	for i, app := range s.apps.Items {
		if app.Status.ObservedGeneration != app.Generation || app.Status.ReadyPods != readyPodsByApp[app.Name] {
			return fmt.Errorf("the status of %s is out of date", app.Name)
		}
		image := s.deployments.Items[i].Spec.Template.Spec.Containers[0].Image
		if image != app.Spec.Pod.Containers[0].Image || !maps.Equal(s.configs.Items[i].Data, app.Spec.Config) {
			return fmt.Errorf("the objects of %s are out of date", app.Name)
		}
	}
	return nil
}
