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

// change makes one change that concerns App i. Of five, one is a new image, one the status of a Deployment, and three that of a pod.
func (c *cluster) change(ctx context.Context, i int) error {
	switch i % 5 {
	case 0:
		return c.changeImage(ctx, i)
	case 1:
		return c.reportRollout(ctx, i)
	}
	return c.flipReadiness(ctx, i)
}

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
	d := &appsv1.Deployment{}
	if err := c.Get(ctx, client.ObjectKeyFromObject(workload.NewApp(i)), d); err != nil {
		return err
	}
	n, now := *d.Spec.Replicas, metav1.Now()
	d.Status = appsv1.DeploymentStatus{ObservedGeneration: d.Generation, Replicas: n, UpdatedReplicas: n, ReadyReplicas: n, AvailableReplicas: n}
	for _, t := range []appsv1.DeploymentConditionType{appsv1.DeploymentAvailable, appsv1.DeploymentProgressing} {
		d.Status.Conditions = append(d.Status.Conditions, appsv1.DeploymentCondition{Type: t, Status: corev1.ConditionTrue,
			LastUpdateTime: now, LastTransitionTime: now, Reason: "RolledOut", Message: "Version " + d.ResourceVersion + " is available."})
	}
	return c.Status().Update(ctx, d, controllers)
}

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

// verify fails if the operator has left work undone, which would make it look cheap.
func (c *cluster) verify() error {
	ctx, cancel := c.limit()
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

// state has the objects of all Apps, sorted by the server.
type state struct {
	apps        workload.AppList
	deployments appsv1.DeploymentList
	services    corev1.ServiceList
	configs     corev1.ConfigMapList
	pods        corev1.PodList
}

func (s *state) check() error {
	if n := len(s.apps.Items); len(s.deployments.Items) != n || len(s.services.Items) != n || len(s.configs.Items) != n {
		return errors.New("not every App has a Deployment, a Service and a ConfigMap")
	}
	ready := map[string]int32{}
	for _, pod := range s.pods.Items {
		if workload.Ready(&pod) {
			ready[pod.Labels[workload.Instance]]++
		}
	}
	for i, app := range s.apps.Items {
		if app.Status.ObservedGeneration != app.Generation || app.Status.ReadyPods != ready[app.Name] {
			return fmt.Errorf("the status of %s is out of date", app.Name)
		}
		image := s.deployments.Items[i].Spec.Template.Spec.Containers[0].Image
		if image != app.Spec.Pod.Containers[0].Image || !maps.Equal(s.configs.Items[i].Data, app.Spec.Config) {
			return fmt.Errorf("the objects of %s are out of date", app.Name)
		}
	}
	return nil
}
