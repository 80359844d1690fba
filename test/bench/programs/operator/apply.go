// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build !slim

package main

import (
	"context"
	"encoding/json"
	"errors"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	appsapply "k8s.io/client-go/applyconfigurations/apps/v1"
	coreapply "k8s.io/client-go/applyconfigurations/core/v1"
	metaapply "k8s.io/client-go/applyconfigurations/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/wherry-dev/wherry/test/bench/internal/workload"
)

// apply writes the three children of an App with server-side apply, whether or not they have
// changed. The annotations are for the pod template.
func (r *reconciler) apply(ctx context.Context, app *workload.App, annotations map[string]string) error {
	// Convert the PodSpec to its apply configuration, which has the same JSON form.
	pod := coreapply.PodSpec()
	text, err := json.Marshal(&app.Spec.Pod)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, pod); err != nil {
		return err
	}

	owner := metaapply.OwnerReference().
		WithAPIVersion(workload.GroupVersion.String()).
		WithKind("App").
		WithName(app.Name).
		WithUID(app.UID).
		WithController(true).
		WithBlockOwnerDeletion(true)

	config := coreapply.ConfigMap(app.Name, app.Namespace).
		WithLabels(app.Labels).
		WithOwnerReferences(owner).
		WithData(app.Spec.Config)

	port := coreapply.ServicePort().
		WithName("http").
		WithPort(80).
		WithProtocol(corev1.ProtocolTCP).
		WithTargetPort(intstr.FromString("http"))
	service := coreapply.Service(app.Name, app.Namespace).
		WithLabels(app.Labels).
		WithOwnerReferences(owner).
		WithSpec(coreapply.ServiceSpec().WithSelector(app.Selector()).WithPorts(port))

	template := coreapply.PodTemplateSpec().
		WithLabels(app.Labels).
		WithAnnotations(annotations).
		WithSpec(pod)
	deployment := appsapply.Deployment(app.Name, app.Namespace).
		WithLabels(app.Labels).
		WithOwnerReferences(owner).
		WithSpec(appsapply.DeploymentSpec().
			WithReplicas(app.Spec.Replicas).
			WithSelector(metaapply.LabelSelector().WithMatchLabels(app.Selector())).
			WithTemplate(template))

	options := []client.ApplyOption{client.FieldOwner(fieldOwner), client.ForceOwnership}
	return errors.Join(
		r.Apply(ctx, config, options...),
		r.Apply(ctx, service, options...),
		r.Apply(ctx, deployment, options...),
	)
}
